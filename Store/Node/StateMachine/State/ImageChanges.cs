using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The rows of a group's image that may differ from an earlier image. Any thread may read them.</summary>
internal sealed class ImageChanges
{
    /// <summary>A page ends after so many bytes of unchanged rows, so that it does not take long.</summary>
    private const int MostPassedBytes = 4 << 20;

    private readonly ChangedKey[] _keys;
    private readonly KeyRange[] _ranges;
    private readonly long _passedMilliseconds;

    // If set, the rows with a higher version have changed too.
    private readonly ulong? _knownUpTo;

    private ImageChanges(GroupStateSnapshot image, ChangePeriod[] periods)
    {
        _passedMilliseconds = image.GroupTimeMilliseconds - periods[0].StartMilliseconds;
        _knownUpTo = Array.Find(periods, period => !period.ListsAll)?.StartVersion;
        _ranges = Unite(periods.SelectMany(period => period.Ranges), image.Descriptor);
        // A backup counts the prepared writes of committed transactions, although the rows do not have them yet.
        IEnumerable<ChangedKey> prepared = image.Transactions.All.OfType<PreparedPart>()
            .SelectMany(part => part.Content.Writes).Select(write => new ChangedKey(write.Key, write.Family));
        ChangedKey[] keys = [.. periods.SelectMany(period => period.Keys).Concat(prepared)
            .Where(key => image.Descriptor.Contains(key.Key.Span))];
        Array.Sort(keys, ChangedKey.Order);
        _keys = [.. keys.Where((key, i) => i == 0 || ChangedKey.Order.Compare(keys[i - 1], key) != 0)];
    }

    /// <summary>Returns null if the periods do not reach back to the earlier image.</summary>
    /// <param name="periods">Up to the moment of the image, oldest first.</param>
    public static ImageChanges? Since(ulong earlier, GroupStateSnapshot image, ChangePeriod[] periods) =>
        Array.FindIndex(periods, period => period.Image == earlier) is >= 0 and var first
            ? new ImageChanges(image, periods[first..])
            : null;

    public ChangeSummary Summarize(long keyValueBytes) =>
        new(keyValueBytes, _passedMilliseconds, _knownUpTo is null ? _keys.Length : ChangeSummary.Many, _ranges);

    /// <summary>
    /// Like <see cref="ImagePage.Read"/>. The page holds all rows of the changed ranges, and outside these a row or a
    /// deletion for each changed key.
    /// </summary>
    public ReadOnlyMemory<byte> ReadPage(GroupStateSnapshot image, ChangedKey after)
    {
        using var page = new ImagePage(image);
        int found = Array.BinarySearch(_keys, after, ChangedKey.Order), next = found >= 0 ? found + 1 : ~found;
        if (_knownUpTo is not null) return ScanPage(image, page, after, next);
        foreach (KeyRange range in _ranges)
        {
            if (!range.End.IsEmpty && range.End.Span.SequenceCompareTo(after.Key.Span) <= 0) continue;
            for (; next < _keys.Length && _keys[next].Key.Span.SequenceCompareTo(range.Start.Span) < 0; next++)
                if (!page.TryAdd(_keys[next])) return page.Bytes;
            if (!page.TryAdd(range, after)) return page.Bytes;
            while (next < _keys.Length && range.Contains(_keys[next].Key.Span)) next++;
        }
        while (next < _keys.Length && page.TryAdd(_keys[next])) next++;
        return page.Bytes;
    }

    /// <summary>Looks at every row. A page may end with an unchanged row, after which the next one continues.</summary>
    /// <param name="next">The first of the listed keys that is not read yet.</param>
    private ReadOnlyMemory<byte> ScanPage(GroupStateSnapshot image, ImagePage page, ChangedKey after, int next)
    {
        using var walk = new RowWalk(image.Rows);
        (int range, long passed) = (0, 0);
        for (bool found = ImagePage.Seek(walk, after.Key.Span, after); found; found = walk.MoveNext())
        {
            var row = new ChangedKey(walk.Row.Key, walk.Family);
            for (; next < _keys.Length && ChangedKey.Order.Compare(_keys[next], row) < 0; next++)
                if (!page.TryAdd(_keys[next])) return page.Bytes;
            while (range < _ranges.Length && _ranges[range].End.Span is [_, ..] end && end.SequenceCompareTo(row.Key.Span) <= 0)
                range++;
            bool isListed = next < _keys.Length && ChangedKey.Order.Compare(_keys[next], row) == 0;
            if (isListed) next++;
            bool hasChanged = isListed || walk.Row.Header.Version > _knownUpTo
                || (range < _ranges.Length && _ranges[range].Contains(row.Key.Span));
            if (!hasChanged) passed += row.Key.Length + walk.Row.ValueBytes;
            bool endsPage = passed > MostPassedBytes;
            if (((hasChanged || endsPage) && !page.TryAdd(walk)) || endsPage) return page.Bytes;
        }
        while (next < _keys.Length && page.TryAdd(_keys[next])) next++;
        return page.Bytes;
    }

    /// <summary>Cuts ranges to the group's, and joins those that touch.</summary>
    private static KeyRange[] Unite(IEnumerable<KeyRange> ranges, GroupDescriptor group)
    {
        List<KeyRange> united = [];
        foreach (KeyRange range in ranges.OrderBy(range => new ChangedKey(range.Start, default), ChangedKey.Order))
        {
            ReadOnlyMemory<byte> start =
                range.Start.Span.SequenceCompareTo(group.Start) < 0 ? group.Start : range.Start;
            ReadOnlyMemory<byte> end = EndsBefore(group.End, range.End.Span) ? group.End : range.End;
            if (!end.IsEmpty && end.Span.SequenceCompareTo(start.Span) <= 0) continue;
            if (united is not [.., var last] || (!last.End.IsEmpty && last.End.Span.SequenceCompareTo(start.Span) < 0))
                united.Add(new KeyRange(start, end));
            else if (EndsBefore(last.End.Span, end.Span)) united[^1] = last with { End = end };
        }
        return [.. united];
    }

    /// <summary>Compares the ends of two ranges. An empty end is unbounded.</summary>
    private static bool EndsBefore(ReadOnlySpan<byte> end, ReadOnlySpan<byte> other) =>
        !end.IsEmpty && (other.IsEmpty || end.SequenceCompareTo(other) < 0);
}
