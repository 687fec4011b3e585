namespace Orleans.Raft.KeyValue;

/// <summary>Compares and combines sorted streams of rows, keeping one row per stream in memory.</summary>
internal static class BackupRows
{
    /// <summary>
    /// Two times to live that differ by no more than this count as equal, because they were measured by different
    /// clocks.
    /// </summary>
    private const int ToleranceMilliseconds = 500;

    /// <summary>The rows and deletions that turn one state into another.</summary>
    public static IAsyncEnumerable<BackupRow> Changes(
        IAsyncEnumerable<BackupRow> before, IAsyncEnumerable<BackupRow> after) =>
        PairByKeyAsync(before, after, static (old, row) =>
            row is null ? new BackupRow(old!.Value.Family, old.Value.Key, default, 0, 0)
            : old is not null && AreSame(old.Value, row.Value) ? null
            : row);

    /// <summary>Applies the output of <see cref="Changes"/> to a state, and returns the resulting rows.</summary>
    public static IAsyncEnumerable<BackupRow> Apply(
        IAsyncEnumerable<BackupRow> before, IAsyncEnumerable<BackupRow> changes) =>
        PairByKeyAsync(before, changes, static (old, change) => change is { IsDeletion: true } ? null : change ?? old);

    /// <summary>
    /// Subtracts elapsed time from each row's time to live. No row is dropped, because only the store decides that a
    /// row has expired.
    /// </summary>
    public static IAsyncEnumerable<BackupRow> Age(IAsyncEnumerable<BackupRow> rows, TimeSpan time)
    {
        long passed = Math.Max(0, (long)time.TotalMilliseconds);
        return rows.Select(row => Age(row, passed));
    }

    internal static BackupRow Age(in BackupRow row, long milliseconds) => row.TimeToLiveMilliseconds == 0
        ? row
        : row with { TimeToLiveMilliseconds = Math.Max(1, row.TimeToLiveMilliseconds - milliseconds) };

    /// <summary>Groups rows into pages. A page has few rows, because a single row can be megabytes in size.</summary>
    public static IAsyncEnumerable<ArraySegment<BackupRow>> InPages(IAsyncEnumerable<BackupRow> rows) =>
        rows.Chunk(8).Select(static page => new ArraySegment<BackupRow>(page));

    private static bool AreSame(in BackupRow one, in BackupRow other) =>
        one.Version == other.Version && one.Value.Span.SequenceEqual(other.Value.Span)
        && (one.TimeToLiveMilliseconds == 0) == (other.TimeToLiveMilliseconds == 0)
        && Math.Abs(one.TimeToLiveMilliseconds - other.TimeToLiveMilliseconds) <= ToleranceMilliseconds;

    /// <param name="choose">
    /// Called once per key and family with the matching row from each stream, or null if a stream has no such row.
    /// </param>
    private static async IAsyncEnumerable<BackupRow> PairByKeyAsync(IAsyncEnumerable<BackupRow> first,
        IAsyncEnumerable<BackupRow> second, Func<BackupRow?, BackupRow?, BackupRow?> choose)
    {
        await using IAsyncEnumerator<BackupRow> left = first.GetAsyncEnumerator(), right = second.GetAsyncEnumerator();
        bool hasLeft = await left.MoveNextAsync(), hasRight = await right.MoveNextAsync();
        while (hasLeft || hasRight)
        {
            int order = !hasLeft ? 1 : !hasRight ? -1 : left.Current.CompareKeys(right.Current);
            if (choose(order <= 0 ? left.Current : null, order >= 0 ? right.Current : null) is { } row)
                yield return row;
            if (order <= 0) hasLeft = await left.MoveNextAsync();
            if (order >= 0) hasRight = await right.MoveNextAsync();
        }
    }
}
