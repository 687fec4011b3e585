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

    /// <summary>The types inside a member in the build that has described it last; null if none has.</summary>
    public string[]? FormerLeavesOf(JsonProperty member, JsonObjectContract owner)
    {
        if (RowOf(member) is not { } row) return null;
        return NamesOf(member, owner).Select(name => Array.Find(row.Present, one => one.Name == name).Value)
            .FirstOrDefault(one => one is not null)?.Split(TypeRow.Separator);
    }

    /// <summary>Whether an earlier build had the member's present type, which a later one has changed.</summary>
    public bool HadPresentType(JsonProperty member) =>
        RowOf(member)?.Former.Contains((member.PropertyName!, TypeRow.ValueOf(member.PropertyType!))) == true;

    private TypeRow? RowOf(JsonProperty member) =>
        member.DeclaringType is { } level && RowOf(TypeRow.NamesOf(level)) is { IsEnum: false } row ? row : null;

    private TypeRow? RowOf(string[] names) => names.Select(shared.TypeRowOf).FirstOrDefault(row => row is not null);

    private Dictionary<Type, string>? FindFormerTypes(JsonProperty member, JsonObjectContract owner)
    {
        if (FormerLeavesOf(member, owner) is not { } stored) return null;

        // From the end, so that a list's items meet the values of the dictionary that it has become.
        IEnumerable<(Type Now, string Before)> pairs = TypeRow.LeavesOf(member.PropertyType!).Reverse()
            .Zip(Enumerable.Reverse(stored));
        // If a type stands in several places, a place where it is new decides.
        return pairs.OrderBy(pair => TypeRow.NamesOf(pair.Now).Contains(pair.Before)).DistinctBy(pair => pair.Now)
            .ToDictionary();
    }

    /// <summary>The member's name, and then the names that its id has had, the latest first, and those that it is
    /// renamed from.</summary>
    private IEnumerable<string> NamesOf(JsonProperty member, JsonObjectContract owner) => ClassRow.Of(owner)
        .SelectMany(own =>
            from now in own.Names
            where now.Name == member.PropertyName && !own.ImplicitIds.Contains(now.Id)
            from old in Enumerable.Reverse(shared.IdsOf([own.Class, .. own.OtherClasses]))
            where old.Id == now.Id
            select old.Name)
        .Prepend(member.PropertyName!)
        .Concat(MemberDeclarations.FormerNamesOf(member.DeclaringType!, member.UnderlyingName!));
}
