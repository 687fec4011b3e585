using System.Collections.Concurrent;
using System.Reflection;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>What a comparison needs to know about this build's classes: their names, and which members are only shown.
/// Thread-safe.</summary>
internal sealed class MemberFacts(StateCodecs codecs, SharedRows shared)
{
    private readonly ConcurrentDictionary<Type, ClassFacts> _classes = [];
    private readonly ConcurrentDictionary<string, Type?> _types = [];

    public StoredMeanings Meanings { get; } = new(shared);

    /// <param name="named">The value's <c>$type</c>, as this build has written it.</param>
    public ClassFacts Of(string? named, Type? declared)
    {
        Type? resolved = named is null ? null : _types.GetOrAdd(named, static (name, own) => own.Resolve(name), codecs);
        Type type = resolved ?? declared ?? typeof(object);
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (_classes.TryGetValue(type, out ClassFacts? known)) return known;
        JsonContract? contract = type == typeof(object) ? null : codecs.Classes.ContractOf(type);
        HashSet<string> shown = contract is JsonObjectContract owner
            ? [.. owner.Properties.Where(member => IsOnlyShown(member, owner)).Select(member => member.PropertyName!)]
            : [];
        return _classes[type] = new(type, Finding.NameOf($"{type}"), contract, shared.NamesWithIds(type), shown);
    }

    /// <summary>Whether a property has no value of its own. It may then show another one at each write, as with a
    /// clock.</summary>
    private static bool IsOnlyShown(JsonProperty member, JsonObjectContract owner)
    {
        PropertyInfo? property =
            Array.Find(member.DeclaringType?.GetProperties(StateContracts.Declared | BindingFlags.Static) ?? [],
            one => one.Name == member.UnderlyingName);
        if (property is null || MemberIds.Of(property.DeclaringType!).Any(one => one.Name == property.Name)
            || StateContracts.ParameterOf(owner, member) >= 0) return false;
        // A getter may be all that stores the object in a private field of another name.
        if (member.ValueProvider is StateMember { MayKeep: true } getter && getter.Maker.PrivateFields.Any(field =>
            !owner.Properties.Any(other => MemberIds.IsBehind(field, other.UnderlyingName)))) return false;
        FieldInfo[] fields = Array.FindAll(MemberIds.FieldsOf(owner.CreatedType), field => !MemberIds.IsIgnored(field));
        // A setter may keep its value in a field of another name.
        return !fields.Any(field => MemberIds.IsBehind(field, property.Name)) && (property.SetMethod is null
            || fields.All(field => owner.Properties.Any(other => MemberIds.IsBehind(field, other.UnderlyingName))));
    }
}

/// <param name="Contract">Null if a converter decides what is stored.</param>
/// <param name="HadIds">The names that have had an id, by the backup.</param>
internal sealed record ClassFacts(
    Type Type, string Name, JsonContract? Contract, HashSet<string> HadIds, HashSet<string> OnlyShown)
{
    /// <summary>Whether the order of the items may differ from one process to the next.</summary>
    public bool IsUnordered { get; } = Type.GetInterfaces().Prepend(Type).Any(one => one.Name
        is "ISet`1" or "IReadOnlySet`1" or "IImmutableSet`1" or "IDictionary" or "IDictionary`2"
        or "IReadOnlyDictionary`2" or "ConcurrentBag`1" or "PriorityQueue`2");

    /// <summary>Whether the type is a collection whose order is part of its value.</summary>
    public bool IsOrdered => Contract is JsonArrayContract && !IsUnordered && !Type.IsInterface;

    /// <summary>Whether this build or an earlier one has a member of that name.</summary>
    public bool Knows(string name) =>
        HadIds.Contains(name) || (Contract is JsonObjectContract owner && owner.Properties.Contains(name));
}
