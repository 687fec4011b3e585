using System.Collections.Concurrent;
using System.Reflection;

namespace Orleans.Raft.States;

/// <summary>Finds the comparer of a set or dictionary, which JSON does not hold.</summary>
internal static class Comparers
{
    private static readonly ConcurrentDictionary<Type, (PropertyInfo Property, object? Default)?> s_kinds = new();

    /// <returns>Null for the default comparer, and for a collection that has none.</returns>
    public static object? OwnOf(object collection) =>
        s_kinds.GetOrAdd(collection.GetType(), Find) is var (property, usual)
        && property.GetValue(collection) is var comparer && comparer != usual ? comparer : null;

    /// <summary>A new collection with the same comparer; null unless that is one of its own.</summary>
    public static object? EmptyLike(object value) => value is System.Collections.IEnumerable && OwnOf(value) is { } comparer
        ? value.GetType().GetConstructor([comparer.GetType()])?.Invoke([comparer])
        : null;

    private static (PropertyInfo, object?)? Find(Type type)
    {
        if ((type.GetProperty("Comparer") ?? type.GetProperty("KeyComparer"))
            is not { PropertyType.GenericTypeArguments: [Type key] } own) return null;
        Type kind = own.PropertyType.GetGenericTypeDefinition() == typeof(IComparer<>)
            ? typeof(Comparer<>)
            : typeof(EqualityComparer<>);
        return (own, kind.MakeGenericType(key).GetProperty("Default")!.GetValue(null));
    }
}
