using Microsoft.Extensions.Configuration;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Common;

namespace Orleans.Raft.States;

/// <summary>Compares this build's types with the stored descriptions, each by the format that stores it.</summary>
/// <remarks>Invariant: a type without stored values has no changes. Nor has one with which the build has served since
/// the last accepted change, unless a write would erase members of another build.</remarks>
internal sealed class TypeComparison
{
    public const string AcceptKey = "AcceptChanges";

    /// <summary>A class's row of 0.8.0 or earlier also has the positions of its parameters, counted down from -1.
    /// </summary>
    private const int LastPosition = -1024;

    private readonly SharedRows _stored;
    private readonly StoredMeanings _meanings;
    private readonly ValueChanges _values;
    private readonly BuildTypes _build;

    public TypeComparison(StateCodecs codecs, BuildTypes build, SharedRows stored)
    {
        (_stored, _build) = (stored, build);
        (_meanings, _values) = (new(stored), new(codecs, stored));
    }

    public static string Setting => $"{SettingsSection.Name}:{AcceptKey}";

    /// <summary>The shapes that have members, or have had some.</summary>
    public TypeShape[] Shapes => field ??= [.. _build.Shapes.SelectMany(parts => parts).DistinctBy(shape => shape.Key)
        .Where(shape => shape.Members is not [] || HistoryOf(shape).Members is not [])];

    /// <summary>The types that had rows before this silo could write any. Null stands for all types.</summary>
    public IReadOnlySet<string>? DescribedAtStart { get; init; }

    /// <summary>The types whose states were found in the store, although no build has recorded a write of them. A
    /// migration or an import leaves such states.</summary>
    public HashSet<(StoredFormat, Type)> Found { get; } = [];

    private HashSet<(StoredFormat, string)> ErasingKeys => field ??=
        [.. _build.Shapes.Where(parts => Erases(parts[0])).SelectMany(parts => parts).Select(shape => shape.Key)];

    /// <summary>The values of <see cref="TypeChange.Acceptance"/> in the setting.</summary>
    public static string[] ReadAccepted(IConfiguration? configuration) =>
        (configuration?.GetSection(Setting).ReadList() ?? "")
        .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The value of the setting that accepts some changes.</summary>
    public static string AcceptanceOf(IEnumerable<TypeChange> changes) =>
        string.Join(',', changes.Select(change => change.Acceptance).Distinct());

    public TypeChange[] FindChanges() => [.. FindChangesIfStored().Where(change => HasValues(change.Shape!))];

    /// <summary>Also finds the changes of the types that have no stored values.</summary>
    public TypeChange[] FindChangesIfStored() =>
        [.. _build.Shapes.SelectMany(ChangesOf).DistinctBy(change => (change.Name, change.Shape!.Key))];

    public bool HasValues(TypeShape shape) => HasValues(shape.Type, shape.Format);

    /// <summary>Whether the record of this shape would refuse the earlier builds, because they would erase a member.
    /// </summary>
    public bool AddsErasableMember(TypeShape shape)
    {
        if (!ErasingKeys.Contains(shape.Key) || !HasValues(shape)) return false;
        TypeHistory history = HistoryOf(shape);
        return shape.Members.Any(own => history.Find(own) is null);
    }

    /// <summary>Null if no build has stored a history under any of the type's names.</summary>
    public TypeHistory? RowOf(TypeShape shape) => RowOf(shape.Format, shape.Rows);

    public TypeHistory HistoryOf(TypeShape shape) => RowOf(shape)
        ?? new([], [], [.. NamedOf(shape).Distinct().Select(member => new PastMember(member, MemberFate.Present))]);

    /// <summary>Begins each missing <see cref="MemberLog"/> with the members that earlier builds had.</summary>
    public void BeginLogs(MemberNames names)
    {
        foreach (TypeShape[] parts in _build.Shapes)
        {
            if (parts[0] is not { Format: StoredFormat.Json, Owner: { } owner }) continue;
            PastMember[] past = [.. parts[..^1].SelectMany(shape => RowOf(shape)?.Members ?? [])];
            if (past is [] || _stored.IdsOf(LogRowsOf(owner)) is not []) continue;
            ClassRow beginning =
                MemberLog.BeginningOf(owner.CreatedType, past.Select(one => one.Member.Name).Distinct());
            names.LogBeginnings[beginning.Class] = beginning;
        }
    }

    private static string[] LogRowsOf(JsonObjectContract owner) =>
        [.. TypeRow.NamesOf(MemberIds.DefinitionOf(owner.CreatedType)).Select(name => name + MemberLog.Suffix)];

    private TypeHistory? RowOf(StoredFormat format, string[] names) =>
        names.Select(name => _stored.HistoryOf((format, name))).FirstOrDefault(row => row is not null);

    private bool HasValues(Type type, StoredFormat format)
    {
        if (Found.Contains((format, type))) return true;
        if (format == StoredFormat.Binary && _build.EarlierEvents.Contains(type)) return true;
        TypeHistory[] rows = [.. Enum.GetValues<ShapePart>()
            .Select(part => RowOf(format, TypeShape.RowsOf(type, part))).OfType<TypeHistory>()];
        // Up to 0.7.0, a silo has stored only the names of a type, and did not say whether it has stored values.
        return rows is [] ? HasOnlyNames(type, format) : rows.Any(row => row.HasValues);
    }

    private bool HasOnlyNames(Type type, StoredFormat format)
    {
        string[] names = TypeRow.NamesOf(type);
        if (format != StoredFormat.Json || DescribedAtStart?.Overlaps(names) == false) return false;
        return _stored.IdsOf([.. names, .. TypeShape.RowsOf(type, ShapePart.Parameters)]) is not []
            || names.Any(name => _stored.TypeRowOf(name) is not null);
    }

    private bool Erases(TypeShape shape) =>
        shape.Owner is { } owner && _build.ErasingClasses.Contains((shape.Format, owner.CreatedType));

    private IEnumerable<TypeChange> ChangesOf(TypeShape[] shapes)
    {
        TypeShape first = shapes[0];
        if (first.Owner is not null) return ChangesOfClass(shapes[..^1], layout: shapes[^1]);

        TypeHistory history = HistoryOf(first);
        if (first.Part == ShapePart.Subclasses) return FindMissingSubclasses(first, history);
        return FindMovedNumbers(first, history).Concat(new MemberChanges([(first, history)], null, false).Find());
    }

    private IEnumerable<TypeChange> ChangesOfClass(TypeShape[] shapes, TypeShape layout)
    {
        // 0.8.0 has recorded every class as one of the default JSON, and so says little about its other formats.
        bool hasNoRows = shapes.All(shape => RowOf(shape) is null);
        bool isEarlierEvent = layout.Format == StoredFormat.Binary && _build.EarlierEvents.Contains(layout.Type);
        bool isUnrecorded = layout.Format != StoredFormat.Json && RowOf(layout) is null;
        if (isUnrecorded && (hasNoRows || isEarlierEvent)) return shapes.SelectMany(FindMovedParameters);

        JsonObjectContract owner = layout.Owner!;
        (TypeShape Shape, TypeHistory History)[] parts = [.. shapes.Select(shape => (shape, HistoryOf(shape)))];
        var whole = new LayoutChanges(layout, HistoryOf(layout), parts, _values);
        var log = new MemberLog(new ClassRow("", _stored.IdsOf(LogRowsOf(owner))).With(MemberLog.RowOf(owner)!));
        var members = new MemberChanges([.. parts, whole.FindFormerBases()], log, knowsOnlyIds: hasNoRows);
        return members.Find()
            .Concat(parts.SelectMany(part => FindOtherTypes(part.Shape, part.History)))
            .Concat(whole.Find())
            .Concat(Erases(layout) ? members.FindErased() : [])
            .Select(whole.Attribute);
    }

    private static IEnumerable<TypeChange> FindMovedNumbers(TypeShape shape, TypeHistory history)
    {
        if (history.Served.Contains(shape.Fingerprint) || (shape.IsByName && history.IsByName)) return [];
        return from found in EnumChange.Of(shape.Type, history).JudgeAll()
               where found.Kind == FindingKind.Changed
               let reason = $"{found.Detail}. Give each member its former number, and a new one a number of its own"
               select new TypeChange(found.Name, reason, shape.Acceptance) { Shape = shape };
    }

    /// <summary>A rollback passes, although it lacks the subclasses that the later build has added.</summary>
    private IEnumerable<TypeChange> FindMissingSubclasses(TypeShape shape, TypeHistory history)
    {
        if (history.Served.Contains(shape.Fingerprint)) yield break;
        foreach (PastMember past in history.Members.Where(past => past.Fate == MemberFate.Present))
        {
            string name = past.Member.Name;
            bool exists = _build.SubclassesOf(shape).Any(subclass => _values.Means(name, subclass));
            if (exists || UnstoredMembers.IsRemoved(shape.Type, name)) continue;
            string reason = $"it may be stored as a {shape.Name}, and this build lacks it. If it is renamed, give it "
                + $"[Alias(\"{name}\")]. If no such value is stored, give {shape.Name} [RemovedMembers(\"{name}\")]";
            yield return new(Finding.NameOf(name), reason, shape.Acceptance) { Shape = shape, Replaced = [past] };
        }
    }

    private IEnumerable<TypeChange> FindOtherTypes(TypeShape shape, TypeHistory history)
    {
        foreach (ShapeMember own in shape.Members)
        {
            if (own.Property is not { PropertyType: { } type } member) continue;
            if (_meanings.FormerLeavesOf(member, shape.Owner!) is not { } before) continue;
            if (string.Join(TypeRow.Separator, before) == TypeRow.ValueOf(type)) continue;

            // 0.8.0 has described a member only while it held an enum or a time, and has kept that entry afterwards.
            bool hasServed = history.Served.Contains(shape.Fingerprint);
            bool isStale = before.Any(IsEnumOrTime) && !TypeRow.LeavesOf(type).Any(TypeRow.IsEnumOrTime);
            if (hasServed && isStale) continue;

            bool isRollback = hasServed && _meanings.HadPresentType(member)
                && TypeRow.LeavesOf(type).Where(MemberIds.IsOwn).All(leaf => HasValues(leaf, shape.Format));
            if (isRollback) continue;
            string? reason = history.Retired.Contains(shape.Fingerprint)
                ? MemberChanges.OtherType
                : _values.WhyUnreadable(before, type, shape.Format);
            if (reason is not null) yield return TypeChange.Of(shape, own.Name, reason);
        }
    }

    private bool IsEnumOrTime(string leaf) => leaf == typeof(DateTime).FullName
        || leaf == typeof(DateTimeOffset).FullName || _stored.TypeRowOf(leaf) is { IsEnum: true };

    /// <summary>For a class without a history in the binary format. The rows of names have its earlier positions.
    /// </summary>
    private IEnumerable<TypeChange> FindMovedParameters(TypeShape shape)
    {
        if (shape is not { Format: StoredFormat.Binary, Part: ShapePart.Parameters }) yield break;
        foreach (ShapeMember own in shape.Members)
        {
            string[] ids = [.. _stored.IdsOf(shape.Rows)
                .Where(entry => entry.Name == own.Name && entry.Id >= 0).Select(entry => TypeShape.TextOf(entry.Id))];
            if (ids is [] || ids.Contains(own.Id)) continue;
            yield return TypeChange.Of(shape, own.Name, $"it had the id {ids[^1]}, and now has {own.Id}. Keep the "
                + "order of the parameters, and add new ones at the end");
        }
    }

    /// <summary>The members that the rows of names give to a type without a history.</summary>
    private IEnumerable<ShapeMember> NamedOf(TypeShape shape)
    {
        if (shape.Part == ShapePart.Subclasses || !HasOnlyNames(shape.Type, shape.Format)) return [];
        if (shape.Type.IsEnum)
        {
            TypeRow? row = shape.Rows.Select(_stored.TypeRowOf).FirstOrDefault(row => row is { IsEnum: true });
            return (row?.Present ?? []).Select(member => new ShapeMember(member.Value, member.Name));
        }
        return from entry in _stored.IdsOf(shape.Rows)
               let isPosition = entry.Id is < 0 and >= LastPosition
               where entry.Id != ClassRow.OwnName && !isPosition && !entry.Name.StartsWith('$')
               select new ShapeMember(TypeShape.TextOf(entry.Id), entry.Name);
    }
}
