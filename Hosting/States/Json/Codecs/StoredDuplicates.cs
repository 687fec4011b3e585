using System.Runtime.CompilerServices;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.States;

/// <summary>Refuses the write of a state whose stored list has duplicates that this build's set lacks. Thread-safe.
/// </summary>
internal sealed class StoredDuplicates
{
    /// <summary>The type of the set, for each such state and for its holder.</summary>
    private readonly ConditionalWeakTable<object, Type> _sets = [];

    public static bool IsSet(Type type) => type.GetInterfaces().Append(type).Select(MemberIds.DefinitionOf)
        .Any(kind => kind == typeof(ISet<>) || kind == typeof(IReadOnlySet<>)
            || kind == typeof(System.Collections.Immutable.IImmutableSet<>));

    public bool AreIn(object owner) => _sets.TryGetValue(owner, out _);

    public void Forget(object holder) => _sets.Remove(holder);

    /// <returns>False if the state's class gives the duplicates up.</returns>
    public bool TryRemember(object state, object? holder, Type set)
    {
        if (state.GetType().IsDefined(typeof(DropDuplicatesAttribute), inherit: true)) return false;
        _sets.AddOrUpdate(state, set);
        if (holder is not null) _sets.AddOrUpdate(holder, set);
        return true;
    }

    /// <exception cref="ArgumentException">The write would drop duplicates.</exception>
    public void RequireNone(object state, object? holder)
    {
        if (!_sets.TryGetValue(state, out Type? set) && (holder is null || !_sets.TryGetValue(holder, out set))) return;
        throw new ArgumentException($"The stored {state.GetType()} has a list that is now a {set}, which would drop its "
            + "duplicates, so nothing was written. Keep the list, or give the state's own class [DropDuplicates].");
    }
}
