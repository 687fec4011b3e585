namespace Orleans.Raft.KeyValue;

/// <summary>
/// A watcher's progress in each part of its range. Progress can differ between parts because they belong to different
/// groups, and because the changes of a transaction are reported one by one.
/// </summary>
internal sealed class WatchPositions
{
    private const byte Format = 1;

    private readonly KeyRange _range;
    private List<WatchPosition> _all;

    /// <param name="from">The token to resume from; null for a new watch.</param>
    /// <exception cref="KeyValueArgumentException">The token is malformed or belongs to another range.</exception>
    public WatchPositions(KeyRange range, WatchToken? from)
    {
        _range = range;
        _all = from is null ? [Whole()] : Decode(range, from.Content);
    }

    /// <summary>In key order, without gaps.</summary>
    public IReadOnlyList<WatchPosition> All => _all;

    public bool AreKnown => _all.TrueForAll(static position => position.Version is not null);

    /// <summary>Starts the watch again. Answers to earlier requests no longer count.</summary>
    public void Restart() => _all = [Whole()];

    /// <summary>Divides positions that span several groups, and combines neighbours in one group that have the same
    /// version. A position that waits for an answer stays as it is.</summary>
    public void Arrange(RangeMap groups)
    {
        var arranged = new List<WatchPosition>(_all.Count);
        foreach (WatchPosition position in _all)
        {
            if (position.IsAsked)
            {
                arranged.Add(position);
                continue;
            }
            byte[] start = position.Start;
            while (true)
            {
                GroupDescriptor group = groups.Find(start);
                bool endsHere = group.End.Length == 0
                    || (position.End.Length > 0 && position.End.AsSpan().SequenceCompareTo(group.End) <= 0);
                byte[] end = endsHere ? position.End : group.End;
                bool extendsLast = arranged.Count > 0 && arranged[^1] is { IsAsked: false } last
                    && last.Version == position.Version
                    && groups.Find(last.Start).Group == group.Group;
                if (extendsLast) arranged[^1] = new WatchPosition(arranged[^1].Start, end, position.Version);
                else arranged.Add(new WatchPosition(start, end, position.Version));
                if (endsHere) break;
                start = end;
            }
        }
        _all = arranged;
    }

    /// <summary>Returns a token that resumes the watch from these positions.</summary>
    public WatchToken ToToken()
    {
        var buffer = new ByteBuffer();
        buffer.Byte(Format);
        buffer.Block(_range.Start.Span);
        buffer.Block(_range.End.Span);
        foreach (WatchPosition position in _all)
        {
            if (position.Partly is { } partly)
            {
                Write(buffer, position.Start, partly.Version);
                // The rest of the part starts at the smallest key after the reported one.
                Write(buffer, KeyRange.NextKey(partly.Key), position.Version!.Value);
            }
            else Write(buffer, position.Start, position.Version!.Value);
        }
        return new WatchToken(buffer.ToArray()) { IsOfOneGroup = _all.Count == 1 };
    }

    private WatchPosition Whole() => new(_range.Start.ToArray(), _range.End.ToArray(), null);

    private static void Write(ByteBuffer buffer, ReadOnlySpan<byte> start, long version)
    {
        buffer.Block(start);
        buffer.Varint((ulong)version);
    }

    private static List<WatchPosition> Decode(KeyRange range, ReadOnlySpan<byte> content)
    {
        var reader = new ByteReader(content);
        if (!reader.TryByte(out byte format) || format != Format || !reader.TryBlock(out ReadOnlySpan<byte> start)
            || !reader.TryBlock(out ReadOnlySpan<byte> end))
            throw Malformed();
        if (!start.SequenceEqual(range.Start.Span) || !end.SequenceEqual(range.End.Span))
            throw new KeyValueArgumentException("BadArgument", "The token belongs to a watch of another range.");
        var starts = new List<(byte[] Start, long Version)>();
        while (!reader.IsAtEnd)
        {
            if (!reader.TryBlock(out ReadOnlySpan<byte> at) || !reader.TryPositive(out long version)) throw Malformed();
            bool isInOrder = starts.Count == 0 ? at.SequenceEqual(start) : at.SequenceCompareTo(starts[^1].Start) > 0;
            if (!isInOrder || !range.Contains(at)) throw Malformed();
            starts.Add((at.ToArray(), version));
        }
        if (starts.Count == 0) throw Malformed();
        return [.. starts.Select((part, i) => new WatchPosition(
            part.Start, i + 1 < starts.Count ? starts[i + 1].Start : range.End.ToArray(), part.Version))];
    }

    private static KeyValueArgumentException Malformed() => new("BadArgument", "The token is not a valid watch token.");
}
