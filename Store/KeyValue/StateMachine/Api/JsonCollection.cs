using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Keeps what a collection has besides its items, or refuses the collection: a stack's order, a comparer, and the
/// members of a subclass. An instance describes one class of collection.
/// </summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal sealed class JsonCollection
{
    private static readonly ConditionalWeakTable<Type, JsonCollection> s_known = [];

    /// <summary>The collection that is written next, if its owner's class restores its comparer.</summary>
    [ThreadStatic]
    private static object? s_restored;

    private readonly Type? _item;
    private readonly PropertyInfo? _comparer;
    private readonly object? _defaultComparer;

    /// <summary>The public members with data that an application's class adds. JSON has no place for them.</summary>
    private readonly JsonReadBack.Getter[] _members;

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
        _members = [.. type.GetMembers(BindingFlags.Instance | BindingFlags.Public)
            .Where(member => !JsonFields.IsOfDotNet(member.DeclaringType!) && HoldsData(member))
            .Select(member => new JsonReadBack.Getter(
                member.Name, member is FieldInfo field ? field.GetValue : ((PropertyInfo)member).GetValue, false))];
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

    public static void AddChecks(JsonTypeInfo contract)
    {
        (Type type, bool holdsObjects) = (contract.Type, contract.ElementType == typeof(object));
        object? empty = ReadEmpty(contract);
        string? flaw = FindFlaw(contract, empty);
        if (flaw is null && !holdsObjects && (type.IsArray || type.IsValueType) && JsonFields.IsOfDotNet(type)) return;
        contract.OnSerializing += value =>
        {
            if (flaw is not null) throw new JsonLossException(flaw);
            JsonCollection actual = Of(value);
            if (actual._comparer is not null && !TakeRestored(value) && !HaveSameComparer(value, empty))
                throw LostComparer();
            if (actual._members.Length > 0) actual.CheckMembers(value, type);
            if (holdsObjects) RequirePlainItems(value);
        };
    }

    /// <summary>Whether a member of this type can hold a set or a dictionary.</summary>
    public static bool MayHaveComparer(Type type) => type.IsAssignableTo(typeof(IEnumerable))
        && (type.IsInterface || s_known.GetValue(type, Create)._comparer is not null);

    /// <summary>Accepts a member's collection if it has the default comparer, or one that its owner restores.
    /// </summary>
    public static object? CheckComparer(object? value, object owner, Type ownerType, Func<object, object?> get)
    {
        if (value is null || ComparerOf(value) is null) return value;
        if (!HaveSameComparer(value, get(JsonReadBack.Copy(owner, ownerType)))) throw LostComparer();
        return s_restored = value;
    }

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
        // Such a field is in doubt, so a write has checked that the value reads back.
        if (!JsonContracts.CanCreate(field)) return initial;
        return JsonSerializer.Deserialize(
            JsonSerializer.SerializeToUtf8Bytes(read, JsonContracts.Unchecked), field, JsonContracts.Unchecked);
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

    private static bool HoldsData(MemberInfo member) => !member.IsDefined(typeof(JsonIgnoreAttribute)) && member switch
    {
        PropertyInfo { GetMethod.IsPublic: true } property => property.GetIndexParameters().Length == 0
            && property.Name is not (nameof(ICollection.Count) or nameof(IList.IsReadOnly))
            && (property.CanWrite || JsonFields.Behind(property) is not null),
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
    private static bool HaveSameComparer(object written, object? read) => (ComparerOf(written), ComparerOf(read)) switch
    {
        (StringComparer first, var second) => first.Equals(second),
        var (first, second) => first?.GetType() == second?.GetType(),
    };

    private static bool TakeRestored(object collection) => Interlocked.Exchange(ref s_restored, null) == collection;

    private static JsonLossException LostComparer() => new("The collection would lose its comparer. Make it a member "
        + "of a class that initializes it with this comparer, or copy it into a collection without one.");

    private static string? FindFlaw(JsonTypeInfo contract, object? empty)
    {
        string name = JsonLossException.NameOf(contract.Type);
        if (empty is null) return $"System.Text.Json cannot read a {name}. Use a list, an array or a dictionary.";
        if (ItemOf(contract.Type, typeof(IImmutableStack<>)) is not null)
            return $"An {name} reads back in reverse. Use a Stack or an ImmutableList.";
        if (contract.KeyType == typeof(object) && contract.Type.IsGenericType)
            return "System.Text.Json cannot read keys that are declared as object. Declare their type.";
        return empty is IEnumerable items && items.Cast<object>().Any()
            ? $"The constructor of {name} adds items, so each read would add them again."
            : null;
    }

    private static void RequirePlainItems(object collection)
    {
        // A sequence may give its items only once, and the serializer still needs them.
        if (collection is not (ICollection or ICollection<object> or IDictionary<string, object>))
            throw new JsonLossException("Items that are declared as object lose their classes. Declare their type.");
        if (collection is IDictionary untyped && ItemOf(collection.GetType(), typeof(IDictionary<,>)) is null
            && untyped.Keys.Cast<object>().Any(key => key is not string))
            throw new JsonLossException("Keys that are declared as object read back as strings. Declare their type.");
        IEnumerable items = (collection as IDictionary)?.Values
            ?? (collection as IDictionary<string, object>)?.Values ?? (IEnumerable)collection;
        foreach (object? item in items) JsonContracts.RequirePlain(item);
    }

    private void CheckMembers(object value, Type declared)
    {
        const string Reason =
            "JSON holds only the items of a collection. Use a class that has the collection as a member.";
        if (value.GetType() != declared) throw new JsonLossException(Reason, _members[0].Name);
        try
        {
            JsonReadBack.Compare(value, declared, _members);
        }
        catch (JsonLossException loss) when (loss.Member is { } member)
        {
            throw new JsonLossException(Reason, member);
        }
    }
}
