using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Common;

namespace Orleans.Raft.States;

/// <summary>A member whose stored values would get another meaning.</summary>
/// <param name="Name">The type with its member.</param>
internal sealed record TypeChange(TypeShape Shape, string Name, string Reason);

/// <summary>Compares this build's types with the stored descriptions, for a silo's start and for a rehearsal.</summary>
/// <remarks>Invariant: a type has no changes if a build has served with it since the last accepted change, or if it
/// only lacks members. So a rollback is never refused.</remarks>
internal sealed class TypeComparison
{
    public const string AcceptKey = "AcceptChanges";

    /// <summary>A class's row also has the positions of its parameters, counted down from -1.</summary>
    private const int LastPosition = -1024;

    private readonly SharedRows _stored;
    private readonly StoredMeanings _meanings;
    private readonly DeclaredTypes _types;

    /// <param name="types">Gets the further types that the stored rows name, such as those of generic grains.</param>
    public TypeComparison(StateCodecs codecs, DeclaredTypes types, SharedRows stored)
    {
        (_stored, _meanings, _types) = (stored, new(stored), types);
        Type[] named = [.. stored.DescribedTypes
            .Select(name => codecs.Json.Aliases.GetValueOrDefault(name) ?? codecs.Resolve(name)).OfType<Type>()];
        // An enum that no member declares lies in a member of the type object, which stores its number.
        foreach (Type type in named.OrderBy(type => type.IsEnum).Where(type => !types.Enums.ContainsKey(type)))
            types.Add(type);
        Shapes = [.. types.Classes.OrderBy(owner => MemberIds.Levels(owner.CreatedType).Count())
            .SelectMany(TypeShape.OfClass).Concat(types.Enums.Select(one => TypeShape.OfEnum(one.Key, one.Value)))
            .DistinctBy(shape => shape.Rows[0]).Where(shape => shape.Members is not [] || NamedOf(shape).Any())];
    }

    public TypeShape[] Shapes { get; }

    /// <summary>The types that had rows before this silo could write any. Null stands for all types.</summary>
    public IReadOnlySet<string>? DescribedAtStart { get; init; }

    public static string Setting => $"{SettingsSection.Name}:{AcceptKey}";

    /// <summary>The values of <see cref="TypeShape.Acceptance"/> in the setting.</summary>
    public static string[] ReadAccepted(IServiceProvider services) =>
        (services.GetService<IConfiguration>()?.GetSection(Setting).ReadList() ?? "")
        .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The value of the setting that accepts some changes.</summary>
    public static string AcceptanceOf(IEnumerable<TypeChange> changes) =>
        string.Join(',', changes.Select(change => change.Shape.Acceptance).Distinct());

    public TypeChange[] FindChanges() => [.. Shapes.SelectMany(ChangesOf).DistinctBy(change => change.Name)];

    /// <param name="row">The history under the shape's present name; null if there is none.</param>
    public TypeHistory HistoryOf(TypeShape shape, TypeHistory? row = null)
    {
        row ??= shape.Rows.Select(_stored.HistoryOf).FirstOrDefault(one => one is not null);
        // An enum's row without a history may be from 0.7.0, which does not say whether it has stored numbers.
        bool isByName = shape.IsByName && (row?.IsByName ?? DescribedAtStart?.Overlaps(shape.Rows) == false);
        return (row ?? TypeHistory.Empty)
            .With(NamedOf(shape).Select(member => isByName ? member with { Form = ValueForm.Text } : member));
    }

    private static IEnumerable<TypeChange> ChangesOf(TypeShape shape, EnumChange? change) =>
        from found in change?.JudgeAll() ?? []
        where found.Kind == FindingKind.Changed
        select new TypeChange(shape, found.Name, found.Detail!);

    private IEnumerable<TypeChange> ChangesOf(TypeShape shape)
    {
        TypeHistory history = HistoryOf(shape);
        if (history.Served.Contains(shape.Fingerprint) || (shape.IsByName && history.IsByName)) return [];
        bool isRetired = history.Retired.Contains(shape.Fingerprint);
        return (shape.Type.IsEnum
                ? ChangesOf(shape, _meanings.ChangeOf(shape.Type))
                : shape.Members.SelectMany(member => ChangedTypesOf(shape, member, isRetired)))
            .Concat(history.ConflictsOf(shape).Select(one => ChangeOf(shape, one.Own, one.Reason)));
    }

    private static TypeChange ChangeOf(TypeShape shape, ShapeMember member, string reason) =>
        new(shape, $"{shape.Name}.{member.Name.TrimStart('#')}", reason);

    private IEnumerable<TypeChange> ChangedTypesOf(TypeShape shape, ShapeMember member, bool isRetired)
    {
        if (member.Property is null || _meanings.FormerTypesOf(member.Property, shape.Owner!) is not { } types)
            yield break;
        foreach ((Type now, string before) in types.Where(one => !TypeRow.NamesOf(one.Key).Contains(one.Value)))
        {
            if (now == typeof(DateTime) && before == typeof(DateTimeOffset).FullName)
                yield return ChangeOf(shape, member, "it was a DateTimeOffset, and loses its offset");
            else if (isRetired) yield return ChangeOf(shape, member, TypeHistory.OtherType);
            else if (_types.Enums.TryGetValue(now, out bool storesNumbers)
                && (storesNumbers || _stored.HistoryOf(before)?.IsByName != true)
                && ChangesOf(shape, _meanings.ChangeOf(now, before)).FirstOrDefault() is { } other)
                yield return ChangeOf(shape, member, $"it was a {before}, and for {other.Name} {other.Reason}");
        }
    }

    /// <summary>The members that the rows of names give to the type.</summary>
    private IEnumerable<ShapeMember> NamedOf(TypeShape shape) => shape.Type.IsEnum
        ? (shape.Rows.Select(_stored.TypeRowOf).FirstOrDefault(row => row is { IsEnum: true })?.Present ?? [])
            .Select(member => new ShapeMember(member.Value, member.Name))
        : _stored.IdsOf(shape.Rows)
            .Where(one => one is { Id: not (ClassRow.OwnName or (< 0 and >= LastPosition)), Name: not ['$', ..] })
            .Select(one => new ShapeMember(TypeShape.TextOf(one.Id), one.Name));
}
