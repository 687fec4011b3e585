using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A search of the saved deadlines. Of the rows in its ranges, it returns only those with the lowest keys, so that its
/// memory is bounded however many rows are due.
/// </summary>
/// <param name="Start">The first deadline.</param>
/// <param name="Last">The last deadline that must be read.</param>
/// <param name="KeyEnd">Null for no end.</param>
/// <param name="ReadsAhead">Whether a few later deadlines are read too, so that not every search needs the disk.</param>
internal sealed record DeadlineRead(long Start, long Last, byte[] KeyStart, byte[]? KeyEnd, bool ReadsAhead)
{
    private const int AheadMilliseconds = 1000;
    private const int MostRowsAhead = 256;

    private static readonly Comparer<byte[]> HighestFirst =
        Comparer<byte[]>.Create(static (one, other) => other.AsSpan().SequenceCompareTo(one));

    /// <summary>Reads the disk. Any thread may call this.</summary>
    public FoundDeadlines Run(SavedRows saved, ColumnFamily family, int mostRows)
    {
        var lowest = new PriorityQueue<long, byte[]>(HighestFirst);
        (byte[]? keyEnd, long next, int ahead) = (KeyEnd, long.MaxValue, 0);
        using IEngineCursor? cursor = saved.SeekDeadline(family, Start);
        for (bool found = cursor is not null; found; found = cursor!.MoveNext())
        {
            ReadOnlySpan<byte> key = EngineFormat.ReadDeadlineKey(cursor!.Key.Span, out long deadline);
            if (deadline > Last && (!ReadsAhead || deadline - Last > AheadMilliseconds || ++ahead > MostRowsAhead))
            {
                next = deadline;
                break;
            }
            if (key.SequenceCompareTo(KeyStart) < 0 || (keyEnd is not null && key.SequenceCompareTo(keyEnd) >= 0))
                continue;
            lowest.Enqueue(deadline, key.ToArray());
            if (lowest.Count > mostRows) lowest.TryDequeue(out _, out keyEnd);
        }
        return new FoundDeadlines(this, [.. lowest.UnorderedItems], next, keyEnd);
    }
}

/// <summary>The result of a <see cref="DeadlineRead"/>.</summary>
/// <param name="Next">The first deadline that was not read.</param>
/// <param name="KeyEnd">The rows are complete below this key; null if they are complete.</param>
internal sealed record FoundDeadlines(DeadlineRead Read, (long Deadline, byte[] Key)[] Rows, long Next, byte[]? KeyEnd);
