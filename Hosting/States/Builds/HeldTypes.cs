using System.Collections;

namespace Orleans.Raft.States;

/// <summary>Collects the types of all values inside some states, with their base classes and interfaces.</summary>
/// <remarks>It follows fields, so it may also find values that are not stored.</remarks>
internal sealed class HeldTypes
{
    private readonly HashSet<Type> _met = [];
    private readonly HashSet<Type> _held = [];

    /// <param name="type">A generic type has no type arguments.</param>
    public bool Contains(Type type) => _held.Contains(type);

    public void Add(object? state)
    {
        HashSet<object> seen = new(ReferenceEqualityComparer.Instance);
        Stack<object?> waiting = new([state]);
        while (waiting.TryPop(out object? value))
        {
            if (value is null || !seen.Add(value)) continue;
            Type type = value.GetType();
            if (_met.Add(type))
                _held.UnionWith(MemberIds.Levels(type).Concat(type.GetInterfaces()).Select(MemberIds.DefinitionOf));
            foreach (object? part in PartsOf(value, type)) waiting.Push(part);
        }
    }

    private static IEnumerable<object?> PartsOf(object value, Type type)
    {
        // The fields of a grain reference or a delegate lead out of the state.
        if (value is Enum or string or byte[] or IAddressable or Delegate) return [];
        if (!MemberIds.IsOwn(type) && value is IEnumerable items) return items.Cast<object?>();

        bool mayHoldOwnTypes = MemberIds.IsOwn(type) || type.IsGenericType;
        if (!mayHoldOwnTypes) return [];
        return from level in MemberIds.Levels(type)
               from field in level.GetFields(StateContracts.Declared)
               where !field.IsStatic
               select field.GetValue(value);
    }
}
