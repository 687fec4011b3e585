using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Keeps what a collection has besides its items, which is a stack's order or a comparer.
/// An instance describes one class of collection.
/// </summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal sealed class JsonCollection
{
    private static readonly ConditionalWeakTable<Type, JsonCollection> s_known = [];

    private readonly Type? _item;
    private readonly PropertyInfo? _comparer;
    private readonly object? _defaultComparer;

    private JsonCollection(Type type)
    {
        _item = ItemOf(type, typeof(ICollection<>));
        _comparer = type.GetProperties().FirstOrDefault(property => property.Name is "Comparer" or "KeyComparer"
            && JsonFields.IsOfDotNet(property.DeclaringType!) && property.PropertyType.IsGenericType);
        if (_comparer?.PropertyType is { } kind)
        {
            Type standard = kind.Name == typeof(IComparer<>).Name ? typeof(Comparer<>) : typeof(EqualityComparer<>);
            _defaultComparer =
                standard.MakeGenericType(kind.GenericTypeArguments).GetProperty("Default")!.GetValue(null);
        }
    }

    /// <summary>What an empty collection reads back as; null if the serializer cannot create the type.</summary>
    public static object? ReadEmpty(JsonTypeInfo contract)
    {
        try
        {
            string empty = contract.Kind == JsonTypeInfoKind.Dictionary ? "{}" : "[]";
            return JsonSerializer.Deserialize(empty, contract.Type, JsonContracts.Original);
        }
        catch (NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>For a collection of .NET that the serializer cannot create, such as a dictionary's keys or a sorted
    /// query, an interface with the same JSON. Any other type is returned as it is.</summary>
    public static Type Widen(Type type)
    {
        if (type.IsValueType || !JsonFields.IsOfDotNet(type) || ItemOf(type, typeof(IEnumerable<>)) is not { } item)
            return type;
        JsonTypeInfo contract = JsonContracts.Describe(type);
        if (contract.Kind == JsonTypeInfoKind.None || ReadEmpty(contract) is not null) return type;
        Type wider = contract.Kind == JsonTypeInfoKind.Dictionary
            ? typeof(IReadOnlyDictionary<,>).MakeGenericType(item.GenericTypeArguments)
            : typeof(IEnumerable<>).MakeGenericType(item);
        return type.IsAssignableTo(wider) ? wider : type;
    }

    /// <summary>A stack is written from its top, and the serializer pushes in that order. This turns it over.</summary>
    public static void CompleteReading(JsonTypeInfo contract)
    {
        if (JsonFields.Lineage(contract.Type).FirstOrDefault(type => type == typeof(Stack)
            || IsMadeFrom(type, typeof(Stack<>)) || IsMadeFrom(type, typeof(ConcurrentStack<>))) is not { } stack)
            return;
        MethodInfo clear = stack.GetMethod("Clear")!, push = stack.GetMethod("Push")!;
        contract.OnDeserialized = (Action<object>)(read =>
        {
            object?[] items = [.. (IEnumerable)read];
            clear.Invoke(read, null);
            foreach (object? item in items) push.Invoke(read, [item]);
        }) + contract.OnDeserialized;
    }

    /// <summary>Whether a member of this type can hold a set or a dictionary.</summary>
    public static bool MayHaveComparer(Type type) => type.IsAssignableTo(typeof(IEnumerable))
        && (type.IsInterface || s_known.GetValue(type, Create)._comparer is not null);

    /// <summary>The items that were read, in a collection with the comparer of the member's initial value.</summary>
    public static object? WithComparerOf(object? initial, object? read)
    {
        if (initial is null || read is null || ComparerOf(initial) is not { } comparer) return read;
        object? fresh = initial.GetType().GetConstructor([Of(initial)._comparer!.PropertyType])?.Invoke([comparer]);
        return TryFill(fresh, read) ? fresh : read;
    }

    /// <summary>The items that were read for a getter's type, as a collection that its field can hold.</summary>
    public static object? ConvertTo(Type field, object? initial, object? read)
    {
        if (read is null || field.IsInstanceOfType(read)) return read;
        if (field.IsArray && read is ICollection items)
        {
            var array = Array.CreateInstanceFromArrayType(field, items.Count);
            items.CopyTo(array, 0);
            return array;
        }
        // A write is refused if this loses any items.
        if (!JsonContracts.CanCreate(field)) return initial;
        return JsonSerializer.Deserialize(
            JsonSerializer.SerializeToUtf8Bytes(read, JsonContracts.ExactCase), field, JsonContracts.ExactCase);
    }

    public static bool CanFill(Type collection, Type source) =>
        ItemOf(collection, typeof(ICollection<>)) is { } item && item == ItemOf(source, typeof(IEnumerable<>));

    /// <summary>Replaces a collection's items; false if it is read-only, or does not take them all.</summary>
    public static bool TryFill(object? collection, object? read) =>
        collection is not (null or Array) && read is not null && Of(collection)._item is { } item
        && (bool)typeof(JsonCollection).GetMethod(nameof(Fill), BindingFlags.NonPublic | BindingFlags.Static)!
            .MakeGenericMethod(item).Invoke(null, BindingFlags.DoNotWrapExceptions, null, [collection, read], null)!;

    public static bool IsView(object collection) =>
        collection.GetType() is { Namespace: "System.Collections.ObjectModel" } type
        && type.Name.StartsWith("ReadOnly", StringComparison.Ordinal);

    private static bool Fill<T>(ICollection<T> collection, object read)
    {
        if (collection.IsReadOnly || read is not IEnumerable<T> source) return false;
        T[] items = [.. source];
        collection.Clear();
        try
        {
            foreach (T item in items) collection.Add(item);
        }
        catch (ArgumentException)
        {
            // Two keys are equal for this dictionary's comparer.
            return false;
        }
        return collection.Count == items.Length;
    }

    private static JsonCollection Create(Type type) => new(type);

    private static JsonCollection Of(object collection) => s_known.GetValue(collection.GetType(), Create);

    private static bool IsMadeFrom(Type type, Type generic) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == generic;

    private static Type? ItemOf(Type type, Type generic) =>
        type.GetInterfaces().Prepend(type).FirstOrDefault(face => IsMadeFrom(face, generic))?.GenericTypeArguments[0];

    public static bool HoldsData(MemberInfo member, Type owner) =>
        !member.IsDefined(typeof(JsonIgnoreAttribute)) && member switch
        {
            PropertyInfo { GetMethod.IsPublic: true } property => property.GetIndexParameters().Length == 0
                && property.Name is not (nameof(ICollection.Count) or nameof(IList.IsReadOnly))
                && (property.CanWrite || JsonFields.Behind(property, owner) is not null),
            _ => member is FieldInfo,
        };

    /// <summary>A collection's comparer; null if it compares as the default one does.</summary>
    private static object? ComparerOf(object? collection)
    {
        if (collection is null || Of(collection) is not { _comparer: { } property } known) return null;
        object? comparer = property.GetValue(collection);
        bool isDefault = Equals(comparer, known._defaultComparer)
            || (comparer == StringComparer.Ordinal && property.PropertyType == typeof(IEqualityComparer<string>));
        return isDefault ? null : comparer;
    }

    // An initializer may make a new comparer for each object, and only those of strings can be compared.
    public static bool HaveSameComparer(object written, object? read) => (ComparerOf(written), ComparerOf(read)) switch
    {
        (StringComparer first, var second) => first.Equals(second),
        var (first, second) => first?.GetType() == second?.GetType(),
    };
}
