using System.Collections.Concurrent;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Compares this build's enums and members with the backup's <see cref="TypeRow"/>s. Thread-safe.</summary>
internal sealed class StoredMeanings(SharedRows shared)
{
    private readonly ConcurrentDictionary<(Type, string? Former), EnumChange?> _enums = [];
    private readonly ConcurrentDictionary<JsonProperty, IReadOnlyDictionary<Type, string>?> _members = [];

    /// <param name="former">The type that the member had, if the backup names it.</param>
    /// <returns>Null if the backup has no names for the enum.</returns>
    public EnumChange? ChangeOf(Type type, string? former = null) => _enums.GetOrAdd((type, former), _ =>
        RowOf(former is null ? TypeRow.NamesOf(type) : [former]) is { IsEnum: true } row ? new(type, row) : null);

    /// <summary>For each type inside a member, the name of the type that stood in its place.</summary>
    /// <returns>Null if the backup does not have the member's types.</returns>
    public IReadOnlyDictionary<Type, string>? FormerTypesOf(JsonProperty member, JsonObjectContract owner) =>
        _members.TryGetValue(member, out IReadOnlyDictionary<Type, string>? known) ? known
            : _members[member] = FindFormerTypes(member, owner);

    private TypeRow? RowOf(string[] names) => names.Select(shared.TypeRowOf).FirstOrDefault(row => row is not null);

    private Dictionary<Type, string>? FindFormerTypes(JsonProperty member, JsonObjectContract owner)
    {
        if (member.DeclaringType is not { } level || RowOf(TypeRow.NamesOf(level)) is not { IsEnum: false } row)
            return null;
        string? stored = NamesOf(member, owner).Select(name => Array.Find(row.Present, one => one.Name == name).Value)
            .FirstOrDefault(one => one is not null);
        if (stored is null) return null;
        // From the end, so that a list's items meet the values of the dictionary that it has become.
        IEnumerable<(Type Now, string Before)> pairs = TypeRow.LeavesOf(member.PropertyType!).Reverse()
            .Zip(Enumerable.Reverse(stored.Split(TypeRow.Separator)));
        // If a type stands in several places, a place where it is new decides.
        return pairs.OrderBy(pair => TypeRow.NamesOf(pair.Now).Contains(pair.Before)).DistinctBy(pair => pair.Now)
            .ToDictionary();
    }

    /// <summary>The member's name, and then the names that its id has had, the latest first.</summary>
    private IEnumerable<string> NamesOf(JsonProperty member, JsonObjectContract owner) => ClassRow.Of(owner)
        .SelectMany(own =>
            from now in own.Names
            where now.Name == member.PropertyName
            from old in Enumerable.Reverse(shared.IdsOf([own.Class, .. own.OtherClasses]))
            where old.Id == now.Id
            select old.Name)
        .Prepend(member.PropertyName!);
}
