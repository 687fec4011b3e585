namespace Orleans.Raft.KeyValue;

/// <summary>Divides a backup's rows into parts, each of which one group gets as a <see cref="RowFill"/>.</summary>
/// <param name="partBytes">A part ends at this size, unless little more would follow in its group.</param>
internal sealed class FillPlan(RangeMap groups, long partBytes)
{
    private readonly List<Part> _parts = [];
    private Part? _last;
    private ReadOnlyMemory<byte> _lastKey;

    /// <summary>The ranges and sums of all parts, in key order. Call it after the last row.</summary>
    public IReadOnlyList<(KeyRange Range, RowSum Sum)> Parts
    {
        get
        {
            EndPart(endsGroup: true);
            return [.. _parts.Select(part => (new KeyRange(part.Start, part.End), part.Sum))];
        }
    }

    /// <summary>The keys at which groups must be split, so that each has one part.</summary>
    public IEnumerable<byte[]> SplitKeys =>
        _parts.Zip(_parts.Skip(1)).Where(two => two.First.Group == two.Second.Group).Select(two => two.Second.Start);

    /// <summary>Counts the backup's next row.</summary>
    public void Add(in BackupRow row)
    {
        ReadOnlySpan<byte> key = row.Key.Span;
        if (_last is not null && !_last.Group.Contains(key)) EndPart(endsGroup: true);
        // The rows of one key in several column families must stay together.
        else if (_last?.Sum.Bytes >= partBytes && !key.SequenceEqual(_lastKey.Span)) EndPart(endsGroup: false);
        _last ??= new Part(groups.Find(key), key.ToArray());
        _last.Sum += RowSum.Of(row);
        _lastKey = row.Key;
    }

    private void EndPart(bool endsGroup)
    {
        if (_last is not { } part) return;
        (part.End, _last) = ([.. _lastKey.Span, 0], null);
        if (endsGroup && part.Sum.Bytes < partBytes / 2 && _parts is [.., var before] && before.Group == part.Group)
            (before.End, before.Sum) = (part.End, before.Sum + part.Sum);
        else _parts.Add(part);
    }

    private sealed class Part(GroupDescriptor group, byte[] start)
    {
        public GroupDescriptor Group => group;

        public byte[] Start => start;

        public byte[] End { get; set; } = [];

        public RowSum Sum { get; set; }
    }
}
