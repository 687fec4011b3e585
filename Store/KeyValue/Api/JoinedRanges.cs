namespace Orleans.Raft.KeyValue;

/// <summary>A row that a transaction has found in a range.</summary>
/// <param name="Bytes">The size of its key and value.</param>
internal readonly record struct RangeRow(ReadOnlyMemory<byte> Key, long Version, int Bytes);

/// <summary>
/// The ranges that a transaction has read, joined where they overlap or touch. So each key counts once towards the
/// transaction's limits. Not thread-safe.
/// </summary>
internal sealed class JoinedRanges
{
    // Invariant: no two of them overlap or touch.
    private readonly List<Joined> _joined = [];
    private (int Ranges, long Rows, long Bytes) _apart;
    private bool _fitApart = true;
    private int? _firstOutdated;

    /// <summary>
    /// How many separate ranges fit into a transaction. Each takes room for two bounds of the greatest length, because
    /// a split may give it such bounds while it is locked.
    /// </summary>
    public static int MaxCount(StoreLimits limits)
    {
        int bound = ByteBuffer.VarintLength((ulong)limits.MaxKeyBytes + 1) + limits.MaxKeyBytes + 1;
        return Math.Max(1, limits.MaxBatchBytes / ((2 * bound) + RangeDigest.Bytes + 3));
    }

    public static RangeRead Describe(KeyRange range, IEnumerable<RangeRow> rows) =>
        RangeRead.Of(range.End,
            [.. rows.Select(static row => new KeyValueEntry(row.Key, default) { Version = row.Version })]);

    public static KeyValueArgumentException TooManyRows() => new("RangeTooLarge",
        $"The ranges of a transaction may have {RangeRead.MaxRows} keys, and as many bytes as a batch; nothing was "
        + "changed. Read a smaller range, give a limit, or keep a counter.");

    /// <summary>Adds a range, and returns what its condition must find.</summary>
    /// <param name="index">The index of its condition in the transaction.</param>
    /// <param name="rows">In key order. Null if the range is known to have changed.</param>
    /// <exception cref="KeyValueArgumentException">The transaction would exceed a limit; nothing was added.</exception>
    public RangeRead Add(int index, ColumnFamily family, KeyRange range, RangeRow[]? rows, StoreLimits limits)
    {
        List<Joined> met = _joined.FindAll(other => other.Family == family && other.Meets(range));
        // If two reads of a key disagree, one of them is out of date, and the transaction cannot commit.
        if (rows is null || !met.TrueForAll(other => other.AgreesWith(range, rows)))
        {
            _firstOutdated ??= index;
            NoteApart([], limits);
            // No rows have a digest of zeros, so the commit reports a conflict for this condition.
            return new RangeRead(range.End, 0, new byte[RangeDigest.Bytes]);
        }
        Joined whole = met.Aggregate(new Joined(index, family, range, rows), static (one, other) => one.With(other));
        Joined[] all = [.. _joined.Except(met), whole];
        if (all.Sum(static one => one.Rows.Length) > RangeRead.MaxRows
            || all.Sum(static one => BytesOf(one.Rows)) > limits.MaxBatchBytes) throw TooManyRows();
        if (all.Length > MaxCount(limits))
            throw new KeyValueArgumentException("RangeTooLarge", $"A transaction may read {MaxCount(limits)} separate "
                + "ranges; nothing was changed. Read one range around several of them, or read single keys.");
        _joined.Clear();
        _joined.AddRange(all);
        NoteApart(rows, limits);
        return Describe(range, rows);
    }

    /// <summary>
    /// The conditions to send, each with its index in the transaction. A joined range has the index of its first part.
    /// Null if the conditions fit the limits as they are, so that a conflict names exactly the one that failed.
    /// </summary>
    public (TransactionCondition Condition, int Index)[]? Join(IReadOnlyList<TransactionCondition> conditions)
    {
        if (_fitApart) return null;
        // The conditions after one that fails decide nothing.
        int last = _firstOutdated ?? int.MaxValue;
        return [.. conditions.Select(static (condition, index) => (Condition: condition, Index: index))
            .Where(item => item.Condition.Range is null || item.Index == last)
            .Concat(_joined.Select(static one => (Condition: one.ToCondition(), one.Index)))
            .Where(item => item.Index <= last).OrderBy(static item => item.Index)];
    }

    private static long BytesOf(RangeRow[] rows) => rows.Sum(static row => (long)row.Bytes);

    private void NoteApart(RangeRow[] rows, StoreLimits limits)
    {
        _apart = (_apart.Ranges + 1, _apart.Rows + rows.Length, _apart.Bytes + BytesOf(rows));
        _fitApart = _apart.Ranges <= MaxCount(limits)
            && _apart.Rows <= RangeRead.MaxRows && _apart.Bytes <= limits.MaxBatchBytes;
    }

    private sealed record Joined(int Index, ColumnFamily Family, KeyRange Range, RangeRow[] Rows)
    {
        public bool Meets(KeyRange other) => Reaches(Range, other.Start.Span) && Reaches(other, Range.Start.Span);

        /// <summary>Whether both have the same keys and versions where they overlap.</summary>
        public bool AgreesWith(KeyRange other, RangeRow[] otherRows)
        {
            RangeRow[] own = Array.FindAll(Rows, row => other.Contains(row.Key.Span));
            RangeRow[] others = Array.FindAll(otherRows, row => Range.Contains(row.Key.Span));
            return own.Length == others.Length && own.Zip(others).All(static pair =>
                pair.First.Version == pair.Second.Version && pair.First.Key.Span.SequenceEqual(pair.Second.Key.Span));
        }

        /// <param name="other">Meets this range, and agrees with it.</param>
        public Joined With(Joined other)
        {
            (Joined low, Joined high) =
                Range.Start.Span.SequenceCompareTo(other.Range.Start.Span) <= 0 ? (this, other) : (other, this);
            bool endsLow = low.Range.End.IsEmpty
                || (!high.Range.End.IsEmpty && Reaches(low.Range, high.Range.End.Span));
            return new Joined(Math.Min(Index, other.Index), Family,
                endsLow ? low.Range : low.Range with { End = high.Range.End },
                [.. low.Rows, .. high.Rows.Where(row => !low.Range.Contains(row.Key.Span))]);
        }

        public TransactionCondition ToCondition() =>
            new(Range.Start, Version: 0, Family: Family) { Range = Describe(Range, Rows) };

        private static bool Reaches(KeyRange range, ReadOnlySpan<byte> key) =>
            range.End.IsEmpty || range.End.Span.SequenceCompareTo(key) >= 0;
    }
}
