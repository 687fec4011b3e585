using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The ranges of one column family that were removed since the last checkpoint, and that the engine still holds.
/// Immutable.
/// </summary>
internal sealed class KeyGaps
{
    private readonly KeyRange[] _ranges;

    private KeyGaps(KeyRange[] ranges) => _ranges = ranges;

    public static KeyGaps None { get; } = new([]);

    /// <summary>Invariant: sorted, and no two overlap or touch.</summary>
    public ReadOnlySpan<KeyRange> All => _ranges;

    public bool IsEmpty => _ranges.Length == 0;

    /// <summary>The gap that holds a key; null if there is none.</summary>
    public KeyRange? Find(ReadOnlySpan<byte> key)
    {
        int low = 0, high = _ranges.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_ranges[middle].Start.Span.SequenceCompareTo(key) <= 0) low = middle + 1;
            else high = middle;
        }
        return low > 0 && _ranges[low - 1].Contains(key) ? _ranges[low - 1] : null;
    }

    public KeyGaps With(KeyRange range)
    {
        List<KeyRange> below = [], above = [];
        foreach (KeyRange gap in _ranges)
        {
            if (IsBefore(gap, range)) below.Add(gap);
            else if (IsBefore(range, gap)) above.Add(gap);
            else
            {
                if (gap.Start.Span.SequenceCompareTo(range.Start.Span) < 0) range = range with { Start = gap.Start };
                if (!range.End.IsEmpty && gap.Contains(range.End.Span)) range = range with { End = gap.End };
            }
        }
        return new KeyGaps([.. below, range, .. above]);
    }

    private static bool IsBefore(KeyRange one, KeyRange other) =>
        !one.End.IsEmpty && one.End.Span.SequenceCompareTo(other.Start.Span) < 0;
}
