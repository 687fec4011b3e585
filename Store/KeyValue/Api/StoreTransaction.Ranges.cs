namespace Orleans.Raft.KeyValue;

/// <content>Reads of ranges, which the commit checks.</content>
public sealed partial class StoreTransaction
{
    // Null until the first range is read.
    private JoinedRanges? _ranges;

    /// <summary>
    /// Reads a range, and requires that no key in it has been added, changed or removed when the transaction commits.
    /// The result includes the transaction's own writes, with version 0.
    /// </summary>
    /// <param name="options">With a limit, only the part of the range that was needed must stay unchanged.</param>
    /// <exception cref="KeyValueArgumentException">Code <c>RangeTooLarge</c>: the transaction's ranges have more than
    /// 1,000 different keys, their keys and values exceed <see cref="StoreLimits.MaxBatchBytes"/>, or there are too
    /// many separate ranges, by default more than 510.</exception>
    public async Task<IReadOnlyList<KeyValueEntry>> ScanAsync(
        KeyRange range, ScanOptions options = default, CancellationToken cancellationToken = default)
    {
        if (options.Limit < 0) throw new KeyValueArgumentException("BadArgument", $"The limit is {options.Limit}; it must be 0 (all) or more.");
        range = new KeyRange(range.Start.ToArray(), range.End.ToArray());
        OwnWrite[] written;
        lock (_lock)
            written = [.. _writes.Where(one => one.Family == options.Family && range.Contains(one.Key.Span)).Select(
                AsOwn)];
        // Each of the transaction's writes may hide a stored row.
        int wanted = options.Limit == 0
            ? int.MaxValue
            : Math.Min(options.Limit, RangeRead.MaxRows + 1) + written.Length;
        StoreLimits limits = await store.GetLimitsAsync(cancellationToken) ?? new StoreLimits();
        List<KeyValueEntry> rows =
            await ReadStoredAsync(range, options with { Limit = wanted }, limits, cancellationToken)
            ?? throw JoinedRanges.TooManyRows();
        if (rows.Count == wanted)
            range = options.Reverse ? range with { Start = rows[0].Key.ToArray() } : range with { End = KeyRange.NextKey(rows[^1].Key.Span) };
        Require(range, options.Family, Summarize(rows), limits);
        IEnumerable<SeenRow> seen = TransactionRules.LayOver(
            rows.Select(static row => new SeenRow(row.Key, row.Value, row.Version)),
            written.Where(write => range.Contains(write.Key.Span)), CounterException.Create);
        return [.. (options.Reverse ? seen.Reverse() : seen).Take(options.Limit == 0 ? int.MaxValue : options.Limit)
            .Select(row => new KeyValueEntry(row.Key,
                options.KeysOnly ? default : row.Value) { Version = row.Version })];
    }

    /// <summary>Counts the rows that <see cref="ScanAsync"/> finds, with the same condition and limits.</summary>
    public async Task<int> CountAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        (await ScanAsync(range, default, cancellationToken)).Count;

    /// <summary>Requires that no key of a range has been added, changed or removed since its stamp was made.</summary>
    /// <param name="stamp">From <see cref="KeyValueStoreExtensions.ScanWithStampAsync"/>, in any process.</param>
    public async Task RequireUnchangedAsync(string stamp, CancellationToken cancellationToken = default)
    {
        RangeStamp given = RangeStamp.Decode(stamp) ?? throw new KeyValueArgumentException("BadArgument", "This is not the stamp of a range.");
        // Groups may have split since, and only the rows tell what each of them must find.
        StoreLimits limits = await store.GetLimitsAsync(cancellationToken) ?? new StoreLimits();
        var all = new ScanOptions(given.Family, Limit: int.MaxValue);
        RangeRow[]? rows = await ReadStoredAsync(given.Range, all, limits, cancellationToken) is { } found
            ? Summarize(found)
            : null;
        bool isSame = rows is not null
            && JoinedRanges.Describe(given.Range, rows).Digest.Span.SequenceEqual(given.Digest.Span);
        if (!isSame) NoteOldStamp(stamp);
        Require(given.Range, given.Family, isSame ? rows : null, limits);
    }

    /// <summary>
    /// The conditions to send, each with its index in the transaction; null if they are sent as they are. Ranges are
    /// joined if they exceed the limits, and cut where their scans have skipped the reserved keys.
    /// </summary>
    internal (TransactionCondition Condition, int Index)[]? JoinConditions()
    {
        if (_ranges is null) return null;
        lock (_lock)
        {
            if (_ranges.Join(_conditions) is { } joined) return joined;
            return _conditions.Exists(SkipsReservedKeys) ? [.. _conditions.SelectMany(Cut)] : null;
        }

        static IEnumerable<(TransactionCondition, int)> Cut(TransactionCondition condition, int index) =>
            !SkipsReservedKeys(condition) ? [(condition, index)]
            : ReservedKeys.Spare(new KeyRange(condition.Key, condition.Range!.End))
                .Select(part => (condition with { Key = part.Start, Range = condition.Range.CutTo(part) }, index));

        static bool SkipsReservedKeys(TransactionCondition condition) => condition.Range is { } read
            && ReservedKeys.AreSkippedIn(new KeyRange(condition.Key, read.End));
    }

    /// <inheritdoc cref="KeyValueStoreExtensions.ScanWithStampAsync"/>
    internal async Task<StampedRows> ScanWithStampAsync(KeyRange range, ScanOptions options, CancellationToken token)
    {
        IReadOnlyList<KeyValueEntry> rows = await ScanAsync(range, options, token);
        return _conditions is [{ Range: { } read } condition]
            ? new StampedRows(rows, new RangeStamp(condition.Family, new KeyRange(condition.Key, read.End), read.Digest).Encode())
            : throw new KeyValueArgumentException("BadArgument", "The range ends before it begins, so it has no stamp.");
    }

    private static RangeRow[] Summarize(List<KeyValueEntry> rows) =>
        [.. rows.Select(static row => new RangeRow(row.Key.ToArray(), row.Version, row.Key.Length + row.Value.Length))];

    /// <returns>The rows in ascending order; null if they alone exceed the limits of a transaction.</returns>
    private async Task<List<KeyValueEntry>?> ReadStoredAsync(
        KeyRange range, ScanOptions options, StoreLimits limits, CancellationToken token)
    {
        var scan = new ScanOptions(options.Family, options.Consistency, Math.Min(options.Limit, RangeRead.MaxRows + 1),
            options.Reverse) { WithVersions = true };
        List<KeyValueEntry> rows = [];
        long bytes = 0;
        foreach (KeyRange part in ReservedKeys.PartsToRead(range, scan).TakeWhile(_ => rows.Count < scan.Limit))
        {
            ScanOptions rest = scan with { Limit = scan.Limit - rows.Count };
            await foreach (KeyValueEntry row in store.ScanAsync(part.Start, part.End, rest, token))
            {
                rows.Add(row);
                bytes += row.Key.Length + row.Value.Length;
                if (bytes > limits.MaxBatchBytes || rows.Count > RangeRead.MaxRows) return null;
            }
        }
        if (options.Reverse) rows.Reverse();
        return rows;
    }

    /// <param name="rows">Null if the range is known to have changed.</param>
    private void Require(KeyRange range, ColumnFamily family, RangeRow[]? rows, StoreLimits limits)
    {
        // A condition finds its group by a key, and this is the lowest that can exist.
        if (range.Start.IsEmpty) range = range with { Start = new byte[1] };
        if (!range.Contains(range.Start.Span)) return;
        lock (_lock)
        {
            JoinedRanges ranges = _ranges ??= new JoinedRanges();
            RangeRead[] parts = [.. ReservedKeys.PartsToRead(range, new ScanOptions(family)).Select(part => ranges.Add(
                _conditions.Count, family, part, rows?.Where(row => part.Contains(row.Key.Span)).ToArray(), limits))];
            // A part without rows is known to have changed.
            RangeRead read = (parts is [var only] ? only
                : Array.Find(parts, part => part.Rows is null) ?? JoinedRanges.Describe(range, rows!))
                with { End = range.End };
            _conditions.Add(new TransactionCondition(range.Start, Version: 0, Family: family) { Range = read });
        }
    }
}
