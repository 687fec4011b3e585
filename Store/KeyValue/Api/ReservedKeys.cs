namespace Orleans.Raft.KeyValue;

/// <summary>The keys that hold grain state and the other providers' rows, in every column family.</summary>
internal static class ReservedKeys
{
    private static readonly KeyRange s_range = KeyRange.Prefix("~orleans/");

    /// <summary>Whether a key is that of a grain's registration, a lock or a lease.</summary>
    public static bool IsOfRunningProcess(ReadOnlySpan<byte> key) => key.StartsWith("~orleans/directory/"u8)
        || key.StartsWith("~orleans/locks/"u8) || key.StartsWith("~orleans/leaders/"u8) || key.StartsWith("~orleans/leases/"u8);

    public static KeyValueArgumentException Refusal() => new(code: "Reserved", "Keys that begin with ~orleans/ belong "
        + "to the providers, so nothing was changed. Begin your keys with a prefix of your own.");

    public static bool Contains(ReadOnlySpan<byte> key) => key.StartsWith(s_range.Start.Span);

    /// <summary>Whether a range has reserved keys and no others.</summary>
    public static bool Contains(KeyRange range) => Contains(range.Start.Span) && !EndsAbove(range);

    /// <summary>Whether an application's read skips reserved keys, because the range also has others.</summary>
    public static bool AreSkippedIn(KeyRange range) =>
        Contains(range.Start.Span) ? EndsAbove(range) : range.Contains(s_range.Start.Span);

    /// <summary>The parts of a range that an application's scan reads, in the order in which it reads them.</summary>
    public static IEnumerable<KeyRange> PartsToRead(KeyRange range, ScanOptions options) =>
        !AreSkippedIn(range) ? [range] : options.Reverse ? Spare(range).Reverse() : Spare(range);

    /// <summary>
    /// The parts of a range without the reserved keys, in order, or the whole range if it holds no other keys. The
    /// start of each part is below its end.
    /// </summary>
    public static IEnumerable<KeyRange> Spare(KeyRange range)
    {
        if (!range.Contains(range.Start.Span)) yield break;
        bool beginsBelow = range.Start.Span.SequenceCompareTo(s_range.Start.Span) < 0;
        bool endsAbove = EndsAbove(range);
        if (beginsBelow) yield return range.Contains(s_range.Start.Span) ? range with { End = s_range.Start } : range;
        if (endsAbove) yield return range.Contains(s_range.End.Span) ? range with { Start = s_range.End } : range;
        if (!beginsBelow && !endsAbove) yield return range;
    }

    private static bool EndsAbove(KeyRange range) =>
        range.End.IsEmpty || range.End.Span.SequenceCompareTo(s_range.End.Span) > 0;
}
