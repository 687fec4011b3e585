using System.Collections.Concurrent;
using System.Reflection;
using Orleans.Core;
using Orleans.Raft.Common;

namespace Orleans.Raft.Server;

/// <summary>
/// Looks into Orleans' object for a persistent state. Nothing public tells its storage, and a state of another provider must be refused
/// before it is written.
/// </summary>
internal static class StateBridges
{
    private const string Bridge = "Orleans.Core.StateStorageBridge`1, Orleans.Runtime";
    private const string Shared = "Orleans.Core.StateStorageBridgeShared`1, Orleans.Runtime";
    private const string NoCommits = "every call of WriteStatesAsync fails";
    private const BindingFlags Fields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<(Type, string), FieldInfo?> s_fields = [];

    public static OrleansTie[] Ties { get; } =
    [
        new(Bridge, "IGrainContext _grainContext", NoCommits), new(Bridge, "GrainState`1 _grainState", NoCommits),
        new(Bridge, "StateStorageBridgeShared`1 _shared", NoCommits),
        new(Shared, "IGrainStorage Store", NoCommits), new(Shared, "String Name", NoCommits),
    ];

    /// <summary>The object that Orleans passes to the grain storage for a state.</summary>
    /// <exception cref="InvalidOperationException">The state cannot be part of this grain's commit.</exception>
    public static object HolderOf(IStorage state, IGrainContext grain)
    {
        ArgumentNullException.ThrowIfNull(state);
        if (Array.Exists(Ties, tie => tie.Member is null))
            throw Refuse($"WriteStatesAsync needs Orleans {OrleansTie.TestedVersions}, or a newer Orleans.Raft.");
        if (Read(state, "_grainContext") != grain || Read(state, "_shared") is not { } shared)
            throw Refuse($"{state.GetType()} is not a state that Orleans has given to {grain.GrainId}.");
        string name = $"The state '{Read(shared, "Name")}' of {grain.GrainId}";
        return Read(shared, "Store") switch
        {
            RaftGrainStorage => Read(state, "_grainState") ?? throw Refuse($"{name} has not been read yet."),
            IMovingStorage => throw Refuse(
                $"{name} is in a grain storage with a migration. Finish the migration, and remove it from the silos."),
            var other => throw Refuse($"{name} is in another provider ({other?.GetType().Name}), which cannot join the store's commit."),
        };
    }

    private static InvalidOperationException Refuse(string problem) => new($"{problem} Nothing was written.");

    private static object? Read(object target, string name) => s_fields.GetOrAdd((target.GetType(), name), static key =>
    {
        for (Type? type = key.Item1; type is not null; type = type.BaseType)
            if (type.GetField(key.Item2, Fields) is { } found) return found;
        return null;
    })?.GetValue(target);
}
