namespace Orleans.Raft.States;

/// <summary>Judges whether the values that were stored as one type can be read as another.</summary>
/// <remarks>Types are compared by their leaves, as a <see cref="TypeRow"/> has them.</remarks>
internal sealed class ValueChanges(StateCodecs codecs, SharedRows stored)
{
    public const string HowToChange = "Keep its type, and add a member with a new name and [Id] for the new type";

    /// <summary>Each number fits all that follow it in its line.</summary>
    private static readonly Type[][] s_jsonWidenings =
    [
        [typeof(sbyte), typeof(short), typeof(int), typeof(long), typeof(decimal)],
        [typeof(byte), typeof(ushort), typeof(uint), typeof(ulong), typeof(decimal)],
        [typeof(byte), typeof(short), typeof(int), typeof(double)],
        [typeof(byte), typeof(ushort), typeof(int)],
        [typeof(byte), typeof(ushort), typeof(uint), typeof(long)],
        [typeof(ushort), typeof(uint), typeof(double)],
        [typeof(float), typeof(double)],
    ];

    private static readonly Type[][] s_binaryWidenings =
        [[typeof(short), typeof(int), typeof(long)], [typeof(float), typeof(double)]];

    /// <summary>Whether a stored name means this build's type.</summary>
    public bool Means(string name, Type type)
    {
        string[] names = TypeRow.NamesOf(type);
        return names.Contains(name) || stored.IdsOf(names).Contains((ClassRow.OwnName, name));
    }

    /// <param name="before">The leaves of the type that the values were stored as.</param>
    /// <returns>Null if every such value can be read.</returns>
    public string? WhyUnreadable(string[] before, Type declared, StoredFormat format)
    {
        Type[] now = [.. TypeRow.LeavesOf(declared)];
        if (declared == typeof(object)) return null;
        if (now.Length != before.Length) return $"its stored values have another type. {HowToChange}";
        return before.Zip(now, (name, leaf) => WhyUnreadable(name, leaf, format))
            .FirstOrDefault(why => why is not null);
    }

    private static bool IsNumber(Type type) => ShapeMembers.FormOf(type) == ValueForm.Number;

    private static bool Converts(Type before, Type now, StoredFormat format)
    {
        if (before.IsAssignableTo(now)) return true;
        Type[][] widenings = format == StoredFormat.Binary ? s_binaryWidenings : s_jsonWidenings;
        if (widenings.Any(line => line.SkipWhile(type => type != before).Contains(now))) return true;
        // An enum is stored as its number.
        if (before.IsEnum && IsNumber(now)) return Converts(before.GetEnumUnderlyingType(), now, format);
        if (format != StoredFormat.Json) return false;

        bool becomesText = now == typeof(string) && (IsNumber(before) || before == typeof(Guid));
        return becomesText || (before == typeof(DateTime) && now == typeof(DateTimeOffset));
    }

    private string? WhyUnreadable(string name, Type now, StoredFormat format)
    {
        if (Means(name, now)) return null;
        if (now.IsEnum && HistoryOfEnum(name, format) is { } history) return WhyOtherEnum(name, history, now);

        Type? before = codecs.Resolve(name);
        if (before is not null && Converts(before, now, format)) return null;
        if (before == typeof(DateTimeOffset) && now == typeof(DateTime))
            return $"it was a DateTimeOffset, and loses its offset. {HowToChange}";
        if (before is not null || !MemberIds.IsOwn(now)) return $"it was stored as a {name}. {HowToChange}";
        // The name is also in the keys of the class's indexes, history and feeds, so no other class can stand in.
        return $"it was stored as a {name}, which this build lacks. If that is now {Finding.NameOf($"{now}")}, give "
            + $"that class [Alias(\"{name}\")]";
    }

    /// <summary>The members of an enum of any build; null if the name is not that of one.</summary>
    private TypeHistory? HistoryOfEnum(string name, StoredFormat format)
    {
        if (stored.TypeRowOf(name) is not { IsEnum: true } row) return null;
        return stored.HistoryOf((format, name))
            ?? new([], [],
                [.. row.Present.Select(one => new PastMember(new(one.Value, one.Name), MemberFate.Present))]);
    }

    private static string? WhyOtherEnum(string name, TypeHistory history, Type now)
    {
        string[] names = Enum.GetNames(now);
        if (history.IsByName && history.Stored.All(past => names.Contains(past.Member.Name))) return null;
        if (EnumChange.Of(now, history).JudgeAll().FirstOrDefault() is not { } found) return null;
        return $"it was a {name}, whose member {found.Name.Split('.')[^1]} has another meaning now. If the enum is "
            + $"renamed, give it [Alias(\"{name}\")]";
    }
}
