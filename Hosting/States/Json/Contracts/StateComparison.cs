using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Newtonsoft.Json.Linq;
using Orleans.Metadata;

namespace Orleans.Raft.States;

/// <summary>
/// Compares a state with the copy that its stored form gives, field by field. An application's <c>Equals</c> is not
/// asked, because it may ignore the very member that the serializer ignores.
/// </summary>
internal class StateComparison
{
    private static readonly ConcurrentDictionary<Type, Layout> s_layouts = new();

    private readonly Stack<(object One, object Other, MemberInfo Place)> _open = [];
    private readonly HashSet<Pair> _seen = [];
    private readonly Dictionary<object, object> _copies = new(ReferenceEqualityComparer.Instance);

    /// <summary>The comparison for which this one tries a pair of items.</summary>
    private StateComparison? _outer;

    /// <summary>The types of the objects that have been compared.</summary>
    public HashSet<Type> Classes { get; } = [];

    /// <summary>All members that the copy has not kept, in the order in which they were found.</summary>
    public List<MemberInfo> Lost { get; } = [];

    /// <summary>Fields that do not count.</summary>
    public HashSet<MemberInfo>? Ignored { get; init; }

    /// <summary>Whether a time's kind and offset count too, which its <c>Equals</c> ignores.</summary>
    public bool IsExact { get; init; }

    /// <summary>The member that holds the object with the lost field.</summary>
    public MemberInfo? LostIn { get; private set; }

    /// <summary>Whether a type belongs to .NET, Orleans or the compiler, whose private members may change freely.</summary>
    public static bool IsFramework(Type type) => type.IsArray || type.Namespace is "System"
        || type.Namespace?.StartsWith("System.", StringComparison.Ordinal) == true
        || type.Assembly.IsDefined(typeof(FrameworkPartAttribute))
        || type.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false);

    public static string? NameOf(MemberInfo? member) =>
        member is FieldInfo field ? $"{field.DeclaringType}.{MemberIds.NameOf(field)}" : member?.ToString();

    public static bool AreAlike(object? one, object? other) =>
        one is null ? other is null : new StateComparison().FindLostMember(one, other) is null;

    /// <returns>The name of a member that the copy has not kept; null if it has kept all.</returns>
    public string? FindLoss(object state, object? copy) => NameOf(FindLostMember(state, copy));

    /// <returns>A field that the copy has not kept, or else the state's type; null if it has kept all.</returns>
    public MemberInfo? FindLostMember(object state, object? copy)
    {
        Add(state, copy, state.GetType());
        // It goes on after a loss, so that a subclass sees all fields.
        while (_open.TryPop(out (object One, object Other, MemberInfo Place) next))
        {
            if (!Compare(next.One, next.Other, next.Place)) Lose(next.Place);
            if (Lost is not []) LostIn ??= next.Place;
        }
        return Lost.FirstOrDefault();
    }

    /// <summary>Finds the objects of a state that a comparison would look into.</summary>
    public HashSet<object> FindObjects(object state)
    {
        HashSet<object> found = new(ReferenceEqualityComparer.Instance);
        for (var open = new Stack<object?>([state]); open.TryPop(out object? next);)
        {
            if (next is null or byte[] || LayoutOf(next).IsPlain || IsExempt(next, null) || !found.Add(next)
                || ContentsOf(next) is not null) continue;
            foreach ((FieldInfo field, _) in LayoutOf(next).Fields)
                if (Counts(field, next, next)) open.Push(field.GetValue(next));
            if (!(LayoutOf(next).HasItems || HasOwnItems(next)) || IsUninitialized(next)) continue;
            foreach ((object? key, object? value) in ItemsOf((IEnumerable)next))
            {
                open.Push(key);
                open.Push(value);
            }
        }
        return found;
    }

    protected virtual StateComparison NewAlike() => new() { Ignored = Ignored, IsExact = IsExact };

    protected virtual bool Counts(FieldInfo field, object one, object other) => true;

    protected virtual bool CountsSharing(object value) => true;

    /// <summary>Whether a collection that does not derive from one of .NET is compared by its items too.</summary>
    protected virtual bool HasOwnItems(object value) => false;

    protected virtual bool IsExempt(object one, object? other) => false;

    protected virtual bool AreEqual(object one, object other) => one.Equals(other) && (!IsExact || one switch
    {
        DateTime time => time.Kind == ((DateTime)other).Kind,
        DateTimeOffset time => time.EqualsExact((DateTimeOffset)other),
        _ => true,
    });

    private static Layout LayoutOf(object value) => s_layouts.GetOrAdd(value.GetType(), static type =>
    {
        Type[] levels = [.. MemberIds.Levels(type)];
        Type[] collections = Array.FindAll(
            levels, level => IsFramework(level) && level.IsAssignableTo(typeof(IEnumerable)));
        bool hasOwnEquals = IsFramework(type) && !type.IsGenericType
            && type.GetMethod(nameof(Equals), [typeof(object)])?.DeclaringType is { } owner
            && owner != typeof(object) && owner != typeof(ValueType) && !type.IsAssignableTo(typeof(Delegate));
        (FieldInfo Field, bool IsOwn)[] fields = [.. levels.Except(collections)
            .SelectMany(level => level.GetFields(StateContracts.Declared))
            .Select(field => (field, !IsFramework(field.DeclaringType!)))];
        bool isMutable = Array.Exists(fields, one => one.IsOwn && !one.Field.IsInitOnly) || Array.Exists(collections,
            level => level == typeof(Array) || level.Namespace is "System.Collections.Generic" or "System.Collections");
        return new(IsPlain: hasOwnEquals || type.IsEnum || type.IsAssignableTo(typeof(GrainReference)),
            HasItems: collections is not [], isMutable && !type.IsValueType, fields);
    });

    /// <summary>What stands for an object whose fields depend on how it was filled; null for any other.</summary>
    private static object? ContentsOf(object value) => value switch
    {
        StringBuilder or JToken => value.ToString(),
        JsonElement { ValueKind: not JsonValueKind.Undefined } or JsonNode or JsonDocument => JsonSerializer.Serialize(value),
        Delegate call => call.GetInvocationList().Select(one => (one.Method, one.Target)).ToArray(),
        _ when value.GetType() is { IsGenericType: true } type => type.GetGenericTypeDefinition() switch
        {
            var kind when kind == typeof(Memory<>) || kind == typeof(ReadOnlyMemory<>) =>
                type.GetMethod(nameof(Memory<>.ToArray))!.Invoke(value, null),
            var kind when kind == typeof(PriorityQueue<,>) =>
                type.GetProperty(nameof(PriorityQueue<,>.UnorderedItems))!.GetValue(value),
            _ => null,
        },
        _ => null,
    };

    /// <summary>A set's items are its keys.</summary>
    private static List<(object? Key, object? Value)> ItemsOf(IEnumerable collection)
    {
        if (collection is not IDictionary dictionary) return [.. collection.Cast<object?>().Select(item => (item, (object?)null))];
        List<(object?, object?)> items = [];
        foreach (DictionaryEntry entry in dictionary) items.Add((entry.Key, entry.Value));
        return items;
    }

    private static bool IsUninitialized(object value) =>
        value is ValueType && value.Equals(RuntimeHelpers.GetUninitializedObject(value.GetType()));

    /// <summary>The order of some sets and dictionaries depends on how they were filled.</summary>
    private static bool MayChangeOrder(object collection) => MemberIds.Levels(collection.GetType()).Any(level => level.Name
        is "Hashtable" or "ConcurrentDictionary`2" or "ConcurrentBag`1" or "ImmutableDictionary`2" or "ImmutableHashSet`1"
        or "FrozenDictionary`2" or "FrozenSet`1");

    private void Add(object? one, object? other, MemberInfo place)
    {
        if ((one is not null && IsExempt(one, other)) || ReferenceEquals(one, other)
            || Ignored?.Contains(place) == true) return;
        if (one is null || other is null || (LayoutOf(one).IsPlain && !AreEqual(one, other))) Lose(place);
        else if (!LayoutOf(one).IsPlain
            && (one is ValueType || (!IsAssumed(new(one, other)) && _seen.Add(new(one, other)))))
            _open.Push((one, other, place));
    }

    private void Lose(MemberInfo place)
    {
        if (!Lost.Contains(place)) Lost.Add(place);
    }

    private bool IsAssumed(Pair pair) => _outer is not null && (_outer._seen.Contains(pair) || _outer.IsAssumed(pair));

    /// <summary>Moves the first equal key to each item's position. Hash codes cannot order keys that have no equality.
    /// </summary>
    private void PairUp(List<(object? Key, object? Value)> items, List<(object? Key, object? Value)> others)
    {
        for (int i = 0; i < items.Count; i++)
        {
            if (items[i].Key is not { } key || key.Equals(others[i].Key)) continue;
            int found = others.FindIndex(i, other =>
            {
                StateComparison trial = NewAlike();
                trial._outer = this;
                return trial.FindLostMember(key, other.Key) is null;
            });
            if (found > i) (others[i], others[found]) = (others[found], others[i]);
        }
    }

    /// <summary>Compares two objects, and leaves what they hold for later.</summary>
    private bool Compare(object one, object other, MemberInfo place)
    {
        // A later event that changes a shared object would change only one of its copies.
        if (LayoutOf(one).IsMutable && one is not Array { Length: 0 } && CountsSharing(one)
            && !_copies.TryAdd(one, other))
            return false;
        if ((one, other) is (byte[] bytes, byte[] otherBytes)) return bytes.AsSpan().SequenceEqual(otherBytes);
        if (ContentsOf(one) is { } contents)
        {
            Add(contents, ContentsOf(other), place);
            return true;
        }
        Layout layout = LayoutOf(one);
        Classes.Add(one.GetType());
        // A serializer may choose another class of collection for a member whose type is an interface.
        if (one.GetType() != other.GetType() && !(layout.HasItems && layout.Fields is [] && LayoutOf(other).HasItems))
            return false;
        if (one is ValueType && layout.HasItems && IsUninitialized(one) != IsUninitialized(other)) return false;
        foreach ((FieldInfo field, bool isOwn) in layout.Fields)
            if (Counts(field, one, other)) Add(field.GetValue(one), field.GetValue(other), isOwn ? field : place);
        // An ImmutableArray that was never initialized cannot be enumerated.
        return !(layout.HasItems || HasOwnItems(one)) || (one is ValueType && one.Equals(other))
            || CompareItems((IEnumerable)one, (IEnumerable)other, place);
    }

    private bool CompareItems(IEnumerable one, IEnumerable other, MemberInfo place)
    {
        List<(object? Key, object? Value)> items = ItemsOf(one), others = ItemsOf(other);
        if (items.Count != others.Count) return false;
        // With another comparer, later events would find other keys.
        (object? comparer, object? otherComparer) = (Comparers.OwnOf(one), Comparers.OwnOf(other));
        if (comparer?.GetType() != otherComparer?.GetType() || (comparer is StringComparer && !comparer.Equals(otherComparer)))
            return false;
        if (MayChangeOrder(one))
        {
            items = [.. items.OrderBy(item => item.Key?.GetHashCode())];
            others = [.. others.OrderBy(item => item.Key?.GetHashCode())];
            PairUp(items, others);
        }
        foreach (((object? key, object? value), (object? otherKey, object? otherValue)) in items.Zip(others))
        {
            Add(key, otherKey, place);
            Add(value, otherValue, place);
        }
        return true;
    }

    /// <param name="IsPlain">Whether <c>Equals</c> tells all.</param>
    /// <param name="HasItems">Whether the type is a collection of .NET, or derives from one.</param>
    /// <param name="Fields">All but those of that collection, each with whether it is the application's.</param>
    private sealed record Layout(bool IsPlain, bool HasItems, bool IsMutable, (FieldInfo Field, bool IsOwn)[] Fields);

    private readonly record struct Pair(object One, object Other)
    {
        public bool Equals(Pair other) => One == other.One && Other == other.Other;

        public override int GetHashCode() => HashCode.Combine(RuntimeHelpers.GetHashCode(One), RuntimeHelpers.GetHashCode(Other));
    }
}
