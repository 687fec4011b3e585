using System.Collections.Concurrent;
using System.Reflection;

namespace Orleans.Raft.EventSourcing;

/// <summary>Finds the events that need no copy, because nothing in them can be changed. Thread-safe.</summary>
internal static class ImmutableTypes
{
    /// <summary>Ends the search in a type that contains itself.</summary>
    private const int MaxDepth = 8;

    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, bool> s_known = [];

    /// <summary>Whether the fields of a value's type prove that the value cannot change.</summary>
    public static bool Includes(object? value) =>
        value is null || s_known.GetOrAdd(value.GetType(), static type => IsImmutable(type, depth: 0));

    private static bool IsImmutable(Type type, int depth)
    {
        if (type.IsPrimitive || type.IsEnum || type == typeof(string)) return true;
        if (type.IsArray || depth == MaxDepth) return false;
        for (Type? owner = type; owner is not null; owner = owner.BaseType)
        {
            foreach (FieldInfo field in owner.GetFields(OwnFields))
            {
                // A struct can only be changed through the field that holds it, and that field is read-only.
                bool isFixed = field.IsInitOnly || (type.IsValueType && depth > 0);
                // Unless its type is sealed, a field can hold a mutable subclass.
                if (!isFixed || !field.FieldType.IsSealed || !IsImmutable(field.FieldType, depth + 1)) return false;
            }
        }
        return true;
    }
}
