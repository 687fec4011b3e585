namespace Orleans.Raft.KeyValue;

/// <summary>The keys that hold grain state and the other providers' rows.</summary>
internal static class ReservedKeys
{
    private static readonly KeyRange s_range = KeyRange.Prefix("~orleans/");

    /// <summary>Whether a key is that of a grain's registration, a lock or a lease.</summary>
    public static bool IsOfRunningProcess(ReadOnlySpan<byte> key) => key.StartsWith("~orleans/directory/"u8)
        || key.StartsWith("~orleans/locks/"u8) || key.StartsWith("~orleans/leaders/"u8) || key.StartsWith("~orleans/leases/"u8);

    /// <summary>
    /// The parts of a range that a range delete removes, in order. Reserved keys are left out, unless the range holds
    /// no other keys. The start of each part is below its end.
    /// </summary>
    public static IEnumerable<KeyRange> Spare(KeyRange range)
    {
        if (!range.Contains(range.Start.Span)) yield break;
        bool beginsBelow = range.Start.Span.SequenceCompareTo(s_range.Start.Span) < 0;
        bool endsAbove = range.End.IsEmpty || range.End.Span.SequenceCompareTo(s_range.End.Span) > 0;
        if (beginsBelow) yield return range.Contains(s_range.Start.Span) ? range with { End = s_range.Start } : range;
        if (endsAbove) yield return range.Contains(s_range.End.Span) ? range with { Start = s_range.End } : range;
        if (!beginsBelow && !endsAbove) yield return range;
    }
}
