using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.States;

/// <summary>Refuses the write of a state whose stored list has duplicates that this build's set lacks. Thread-safe.
/// </summary>
internal sealed class StoredDuplicates
{
    /// <summary>The type of the set, for each such state and for its holder.</summary>
    private readonly ConditionalWeakTable<object, Type> _sets = [];

    /// <summary>False until a read has met duplicates. Until then, nothing is looked up.</summary>
    private volatile bool _isUsed;

    public static bool IsSet(Type type) => type.GetInterfaces().Append(type).Select(MemberIds.DefinitionOf)
        .Any(kind => kind == typeof(ISet<>) || kind == typeof(IReadOnlySet<>) || kind == typeof(IImmutableSet<>));

    /// <summary>The type of the set that lacks duplicates; null if there is none.</summary>
    /// <param name="owner">A state or its holder.</param>
    public Type? SetOf(object? owner) =>
        _isUsed && owner is not null && _sets.TryGetValue(owner, out Type? set) ? set : null;

    /// <param name="set">Null if the store has no duplicates for the state.</param>
    public void Remember(object? state, object? holder, Type? set)
    {
        if (set is null || state is null || GivesThemUp(state.GetType()))
        {
            if (_isUsed && holder is not null) _sets.Remove(holder);
            return;
        }
        _isUsed = true;
        _sets.AddOrUpdate(state, set);
        if (holder is not null) _sets.AddOrUpdate(holder, set);
    }

    /// <exception cref="ArgumentException">A write would drop duplicates.</exception>
    public void RequireNone(object? state, object? holder)
    {
        if (state is null || (SetOf(state) ?? SetOf(holder)) is not { } set) return;
        throw new ArgumentException($"The stored {state.GetType()} has a list that is now a {set}, which may drop "
            + "duplicates, so nothing was written. Keep the list, or give the state's own class [DropDuplicates].");
    }

    /// <summary>The application's class may lie in another, such as Orleans' record of a transactional state.</summary>
    private static bool GivesThemUp(Type type) =>
        type.IsDefined(typeof(DropDuplicatesAttribute), inherit: true) || type.GenericTypeArguments.Any(GivesThemUp);
}
