using System.Reflection;
using System.Reflection.Metadata;
using Orleans.Raft.States;

[assembly: MetadataUpdateHandler(typeof(HotReload))]

namespace Orleans.Raft.States;

/// <summary>Notices when a hot reload adds a member to a class that is stored. Thread-safe.</summary>
/// <remarks>The contracts, Orleans' generated code and the comparison with earlier builds all stem from the start of
/// the process. A write would leave the new member out, so it is refused until the next start.</remarks>
internal static class HotReload
{
    /// <summary><c>dotnet watch</c> runs the new code for some 300 ms before it calls the handlers, so each write looks
    /// for itself. A debugger pauses the process instead.</summary>
    private static readonly bool s_isLate = Environment.GetEnvironmentVariable("DOTNET_WATCH") == "1";

    private static readonly Lock s_lock = new();
    private static readonly Dictionary<Module, AddedFields?> s_modules = [];
    private static readonly HashSet<Type> s_watched = [], s_changed = [];
    private static volatile bool s_hasChanges;

    public static bool HasChanges
    {
        get
        {
            if (s_isLate) UpdateApplication(null);
            return s_hasChanges;
        }
    }

    /// <returns>Null if none of the classes has got a member.</returns>
    public static Type? FindChanged(IEnumerable<Type> types)
    {
        if (!HasChanges) return null;
        lock (s_lock) return types.FirstOrDefault(type => LevelsOf(type).Any(s_changed.Contains));
    }

    /// <summary>From now on, a new member of the class counts as a change.</summary>
    public static void Watch(Type type)
    {
        if (!MetadataUpdater.IsSupported || !MemberIds.IsOwn(type)) return;
        lock (s_lock)
        {
            foreach (Module module in LevelsOf(type).Select(level => level.Module))
                s_modules.TryAdd(module, AddedFields.Of(module));
            if (s_isLate) UpdateApplication(null);
            s_watched.UnionWith(LevelsOf(type));
        }
    }

    /// <summary>The runtime calls this after each hot reload.</summary>
    public static void UpdateApplication(Type[]? _)
    {
        lock (s_lock)
        {
            s_changed.UnionWith(s_modules.Values.SelectMany(module => module?.TakeNew() ?? [])
                .Where(field => !field.IsStatic).Select(field => field.DeclaringType!).Where(s_watched.Contains));
            s_hasChanges = s_changed.Count > 0;
        }
    }

    private static IEnumerable<Type> LevelsOf(Type type) =>
        MemberIds.Levels(type).Where(MemberIds.IsOwn).Select(MemberIds.DefinitionOf);
}
