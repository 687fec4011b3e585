using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.States;

/// <summary>The initial objects that belong to one instance alone. A read fills no others. Thread-safe.</summary>
internal static class OwnObjects
{
    private const int MaxDepth = 5;

    private static readonly ConditionalWeakTable<object, object?> s_own = [];
    private static readonly ConcurrentDictionary<Type, bool> s_isMutable = new();

    /// <summary>Adds the parts of a new instance that a second new one does not have too.</summary>
    public static void Add(object? one, object? twin, int depth = 0)
    {
        if (one is null or string || one == twin || one.GetType() != twin?.GetType() || depth > MaxDepth
            || (depth > 0 && one is not ValueType && !s_own.TryAdd(one, null))) return;
        foreach ((object? part, object? other) in PartsOf(one).Zip(PartsOf(twin))) Add(part, other, depth + 1);
    }

    public static void Add(object value) => s_own.TryAdd(value, null);

    public static bool Has(object value) => s_own.TryGetValue(value, out _);

    /// <summary>Only one member gets each object.</summary>
    public static bool TryTake(object value) => s_own.Remove(value);

    /// <summary>Finds the fields that hold an object, also inside the holder's own objects.</summary>
    public static IEnumerable<(object, FieldInfo)> HoldersOf(object value, object holder, FieldInfo[] fields, int depth = 0) =>
        fields.SelectMany(field => field.GetValue(holder) is not { } part ? []
            : part == value ? [(holder, field)]
            : depth < MaxDepth && Has(part) ? HoldersOf(value, part, MemberIds.FieldsOf(part.GetType()), depth + 1)
            : []);

    /// <summary>The own objects and structs among the values, and those inside them.</summary>
    public static IEnumerable<object> Within(IEnumerable<object?> values, int depth = 0) =>
        values.OfType<object>().Where(part => depth < MaxDepth && (part is ValueType || Has(part)))
            .SelectMany(part => Within(PartsOf(part), depth + 1).Prepend(part));

    public static bool IsMutable(object value) => value switch
    {
        ValueType or string => false,
        IList list => !list.IsFixedSize,
        IDictionary pairs => !pairs.IsReadOnly,
        IEnumerable => CollectionOf(value)?.GetProperty(nameof(IList.IsReadOnly))!.GetValue(value) is false,
        _ => s_isMutable.GetOrAdd(value.GetType(), type =>
            type.GetMembers(BindingFlags.Instance | BindingFlags.Public).Any(member => member switch
            {
                FieldInfo field => !field.IsInitOnly,
                PropertyInfo { SetMethod: { IsPublic: true } setter } => setter.ReturnParameter.GetRequiredCustomModifiers() is [],
                ConstructorInfo constructor => constructor.GetParameters() is [] && type.GetMethod("<Clone>$") is null,
                _ => false,
            })),
    };

    /// <returns>False if the collection is not generic. It is then only emptied.</returns>
    public static bool TryRefill(object collection, IEnumerable items)
    {
        if (CollectionOf(collection) is not { } kind)
        {
            (collection as IList)?.Clear();
            (collection as IDictionary)?.Clear();
            return false;
        }
        kind.GetMethod(nameof(IList.Clear))!.Invoke(collection, null);
        foreach (object? item in items) kind.GetMethod(nameof(IList.Add))!.Invoke(collection, [item]);
        return true;
    }

    private static IEnumerable<object?> PartsOf(object value) => value is Array items
        ? items.GetType().GetElementType()!.IsPrimitive ? [] : items.Cast<object?>()
        : from field in MemberIds.FieldsOf(value.GetType()) where !field.FieldType.IsPrimitive select field.GetValue(value);

    private static Type? CollectionOf(object value) => Array.Find(value.GetType().GetInterfaces(),
        type => type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ICollection<>));
}
