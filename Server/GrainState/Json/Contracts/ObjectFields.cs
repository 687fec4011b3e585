using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;

namespace Orleans.Raft.Server;

/// <summary>Compares objects by their instance fields, because a getter may return a static object or a copy.</summary>
internal static class ObjectFields
{
    private const int MaxDepth = 8;

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> s_fields = new();

    /// <summary>Finds the fields that lead from an owner to a value, and follows them from a second owner.</summary>
    /// <param name="other">The second owner's object in that place; null if it has none.</param>
    /// <returns>False if no fields lead to the value, or if both owners share it.</returns>
    public static bool TryMatch(object owner, object? second, object value, out object? other)
    {
        (other, bool isHeld) = (null, false);
        HashSet<object> seen = new(ReferenceEqualityComparer.Instance) { owner };
        Queue<(object Own, object? Other, int Depth)> pairs = new([(owner, second, 0)]);
        while (pairs.TryDequeue(out var pair) && pair.Depth < MaxDepth)
        {
            object?[] parts = PartsOf(pair.Own), others = pair.Other?.GetType() == pair.Own.GetType() ? PartsOf(pair.Other) : [];
            foreach ((int index, object? part) in parts.Index())
            {
                object? match = others.ElementAtOrDefault(index);
                if (part == value && match is not null) return (other = match) != value;
                if (part == value) isHeld = true;
                else if (!IsPlain(part) && part != match && seen.Add(part!)) pairs.Enqueue((part!, match, pair.Depth + 1));
            }
        }
        return isHeld;
    }

    public static bool HoldsTwice(object owner, object value) => PartsOf(owner).Count(part => part == value) > 1;

    /// <summary>Whether two values are equal, or have the same items or fields.</summary>
    public static bool AreAlike(object? one, object? other, int depth = 0)
    {
        if (Equals(one, other)) return true;
        if (IsPlain(one) || IsPlain(other) || depth == MaxDepth) return false;
        (object?[] Own, object?[] Other)? parts = (one, other) is (IEnumerable items, IEnumerable others)
            ? ([.. items], [.. others])
            : one!.GetType() == other!.GetType() ? (PartsOf(one), PartsOf(other)) : null;
        return parts is var (left, right) && left.Length == right.Length
            && left.Zip(right).All(pair => AreAlike(pair.First, pair.Second, depth + 1));
    }

    private static bool IsPlain(object? value) => value is null or string || value.GetType().IsPrimitive;

    private static object?[] PartsOf(object value) => value is Array items && !value.GetType().GetElementType()!.IsPrimitive
        ? [.. items]
        : Array.ConvertAll(s_fields.GetOrAdd(value.GetType(), FieldsOf), field => field.GetValue(value));

    private static FieldInfo[] FieldsOf(Type type) =>
        [.. MemberIds.Levels(type).SelectMany(level => level.GetFields(StateContracts.Declared))];
}
