namespace Orleans.Raft.KeyValue;

/// <summary>The keys that some watchers follow. Finding a key takes logarithmic time.</summary>
internal sealed class WatchedRanges
{
    private readonly KeyRange[] _parts;

    /// <param name="ranges">At least one, sorted by their starts. They may overlap.</param>
    public WatchedRanges(IEnumerable<KeyRange> ranges)
    {
        var parts = new List<KeyRange>();
        foreach (KeyRange range in ranges)
        {
            if (parts.Count == 0 || !parts[^1].Contains(range.Start.Span)) parts.Add(range);
            else if (!parts[^1].End.IsEmpty && range.Contains(parts[^1].End.Span))
                parts[^1] = parts[^1] with { End = range.End };
        }
        _parts = [.. parts];
    }

    /// <summary>Invariant: sorted, without overlaps.</summary>
    public ReadOnlySpan<KeyRange> Parts => _parts;

    /// <summary>The smallest range that holds all parts.</summary>
    public KeyRange Bounds => new(_parts[0].Start, _parts[^1].End);

    public bool Contains(ReadOnlySpan<byte> key) => IndexOf(key) >= 0;

    /// <summary>The index of the part that holds a key; -1 if none does.</summary>
    public int IndexOf(ReadOnlySpan<byte> key)
    {
        int low = 0, high = _parts.Length - 1;
        while (low < high)
        {
            int middle = (low + high + 1) / 2;
            if (_parts[middle].Start.Span.SequenceCompareTo(key) <= 0) low = middle;
            else high = middle - 1;
        }
        return _parts[low].Contains(key) ? low : -1;
    }
}
