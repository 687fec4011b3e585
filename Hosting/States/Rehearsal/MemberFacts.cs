using System.Collections.Concurrent;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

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
            ? [.. owner.Properties.Where(member => UnstoredMembers.IsOnlyShown(member, owner))
                .Select(member => member.PropertyName!)]
            : [];
        return _classes[type] = new(type, Finding.NameOf($"{type}"), contract, shared.NamesWithIds(type), shown);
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
