using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Reflection;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Knows how each kind of collection is made from its items and its comparer.</summary>
internal static class CollectionCodecs
{
    /// <returns>Null for any other type.</returns>
    public static Codec? Create(JsonContract contract, StateCodecs codecs)
    {
        Type type = contract.UnderlyingType;
        if (KindOf(type) == typeof(PriorityQueue<,>)) return Call(nameof(OfQueue), type.GenericTypeArguments);
        if (contract is not JsonContainerContract container || !ContractRules.IsPlain(container)
            || contract.OnDeserializingCallbacks.Count > 1 || contract.OnDeserializedCallbacks.Count > 0
            || contract.OnSerializingCallbacks.Count > 0 || contract.OnSerializedCallbacks.Count > 0
            || MemberIds.Levels(type).Any(level => MemberIds.Of(level) is not [])) return null;
        return contract switch
        {
            JsonArrayContract { IsMultidimensionalArray: false, CollectionItemType: { } item } =>
                Call(nameof(OfList), item),
            JsonDictionaryContract { DictionaryKeyType: { } key, DictionaryValueType: { } value } =>
                Call(nameof(OfDictionary), key, value),
            _ => null,
        };

        Codec? Call(string method, params Type[] arguments) => (Codec?)typeof(CollectionCodecs)
            .GetMethod(method, BindingFlags.NonPublic | BindingFlags.Static)!.MakeGenericMethod(arguments)
            .Invoke(null, [contract, codecs]);
    }

    /// <summary>Copies a collection to the usual class for the interface that holds it, as Orleans does.</summary>
    public static object? CopyFor(object value, Type declared)
    {
        if (value is not IEnumerable || !declared.IsInterface) return null;
        Type[] arguments = declared.GenericTypeArguments;
        return ((Type[])[typeof(List<>), typeof(HashSet<>), typeof(Dictionary<,>)])
            .Where(kind => kind.GetGenericArguments().Length == arguments.Length)
            .Select(kind => kind.MakeGenericType(arguments)).FirstOrDefault(declared.IsAssignableFrom) is { } usual
            ? Activator.CreateInstance(usual, [value])
            : null;
    }

    private static Type? KindOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : null;

    private static bool Grows<T>(Type type) =>
        type.IsAssignableTo(typeof(T)) && type is { IsAbstract: false, IsValueType: false }
            && type.GetConstructor([]) is not null;

    private static ListCodec<(TItem, TPriority)> OfQueue<TItem, TPriority>(JsonContract contract, StateCodecs codecs) =>
        new(contract.UnderlyingType, contract.UnderlyingType, codecs,
            (items, comparer) => new PriorityQueue<TItem, TPriority>(items, (IComparer<TPriority>?)comparer))
        {
            ItemsOf = queue => ((PriorityQueue<TItem, TPriority>)queue).UnorderedItems,
        };

    private static ListCodec<T>? OfList<T>(JsonContract contract, StateCodecs codecs)
    {
        Type type = contract.UnderlyingType;
        Type named = type.IsAssignableTo(typeof(FrozenSet<T>)) ? typeof(FrozenSet<T>) : type;
        // A stack is written from the top down.
        Dictionary<Type, Func<List<T>, object?, object>> kinds = new()
        {
            [typeof(T[])] = (items, _) => items.ToArray(),
            [typeof(Queue<T>)] = (items, _) => new Queue<T>(items),
            [typeof(ConcurrentQueue<T>)] = (items, _) => new ConcurrentQueue<T>(items),
            [typeof(Stack<T>)] = (items, _) => new Stack<T>(Enumerable.Reverse(items)),
            [typeof(ConcurrentStack<T>)] = (items, _) => new ConcurrentStack<T>(Enumerable.Reverse(items)),
            [typeof(ReadOnlyCollection<T>)] = (items, _) => new ReadOnlyCollection<T>(items),
            [typeof(ImmutableArray<T>)] = (items, _) => items.ToImmutableArray(),
            [typeof(ImmutableList<T>)] = (items, _) => items.ToImmutableList(),
            [typeof(ImmutableQueue<T>)] = (items, _) => ImmutableQueue.CreateRange(items),
            [typeof(ImmutableStack<T>)] = (items, _) => ImmutableStack.CreateRange(Enumerable.Reverse(items)),
            [typeof(ImmutableHashSet<T>)] = (items, comparer) =>
                items.ToImmutableHashSet((IEqualityComparer<T>?)comparer),
            [typeof(ImmutableSortedSet<T>)] = (items, comparer) => items.ToImmutableSortedSet((IComparer<T>?)comparer),
            [typeof(FrozenSet<T>)] = (items, comparer) => items.ToFrozenSet((IEqualityComparer<T>?)comparer),
        };
        return kinds.TryGetValue(named, out Func<List<T>, object?, object>? build) || Grows<ICollection<T>>(type)
            ? new(type, named, codecs, build)
            : null;
    }

    private static DictionaryCodec<TKey, TValue>? OfDictionary<TKey, TValue>(JsonContract contract, StateCodecs codecs)
        where TKey : notnull
    {
        codecs.Classes.NamesOfKeys(typeof(TKey));
        Type type = contract.UnderlyingType;
        Type named =
            type.IsAssignableTo(typeof(FrozenDictionary<TKey, TValue>)) ? typeof(FrozenDictionary<TKey, TValue>) : type;
        Dictionary<Type, Func<List<KeyValuePair<TKey, TValue>>, object?, object>> kinds = new()
        {
            [typeof(ReadOnlyDictionary<TKey, TValue>)] = (pairs, _) => new Dictionary<TKey, TValue>(pairs).AsReadOnly(),
            [typeof(ImmutableDictionary<TKey, TValue>)] = (pairs, comparer) =>
                pairs.ToImmutableDictionary((IEqualityComparer<TKey>?)comparer),
            [typeof(ImmutableSortedDictionary<TKey, TValue>)] = (pairs, comparer) =>
                pairs.ToImmutableSortedDictionary((IComparer<TKey>?)comparer),
            [typeof(FrozenDictionary<TKey, TValue>)] = (pairs, comparer) =>
                pairs.ToFrozenDictionary((IEqualityComparer<TKey>?)comparer),
        };
        return kinds.TryGetValue(named, out var build) || Grows<IDictionary<TKey, TValue>>(type)
            ? new((JsonDictionaryContract)contract, named, codecs, build)
            : null;
    }
}
