using System.Collections.Concurrent;
using System.Reflection.Metadata;
using Orleans.Raft.States;

[assembly: MetadataUpdateHandler(typeof(HotReload))]

namespace Orleans.Raft.States;

/// <summary>Notices when a hot reload changes the members of a class that is stored. Thread-safe.</summary>
/// <remarks>The contracts, Orleans' generated code and the comparison with earlier builds all stem from the start of
/// the process. A write would leave the new member out, so it is refused until the next start.</remarks>
internal static class HotReload
{
    private static readonly ConcurrentDictionary<Type, string> s_watched = new();
    private static readonly ConcurrentDictionary<Type, bool> s_changed = new();
    private static volatile bool s_hasChanges;

    public static bool HasChanges => s_hasChanges;

    public static bool HasChanged(Type type) => s_changed.ContainsKey(type);

    /// <summary>Remembers the members that a class has now.</summary>
    public static void Watch(Type type)
    {
        if (MetadataUpdater.IsSupported && MemberIds.IsOwn(type)) s_watched.TryAdd(type, MembersOf(type));
    }

    /// <summary>The runtime calls this after each hot reload, once it has cleared the caches of reflection.</summary>
    public static void UpdateApplication(Type[]? _)
    {
        foreach ((Type type, string members) in s_watched)
        {
            if (MembersOf(type) == members) continue;
            s_changed[type] = true;
            s_hasChanges = true;
        }
    }

    private static string MembersOf(Type type) => string.Join(',', MemberIds.Levels(type)
        .SelectMany(level => level.GetFields(StateContracts.Declared))
        .Select(field => $"{field.FieldType} {field.Name}")
        .Order(StringComparer.Ordinal));
}
