using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// Writes files of a log into a standby. A file can be written again, or over a part of an earlier one. Once a loader with a
/// later base version has begun, the writes of this one take no effect, however late they arrive.
/// </summary>
internal sealed class SegmentLoader(KvClient client, long baseVersion, CancellationToken token) : IAsyncDisposable
{
    private readonly RowLoader _loader = new(client, baseVersion, token) { Kind = OperationKind.LoadUnlessEnded };

    /// <summary>Rows with a higher version could not be overwritten later.</summary>
    public long BaseVersion => baseVersion;

    /// <summary>
    /// A base version that ends the loads with an earlier one. It also exceeds every version that the first cluster has issued
    /// by now, because a group uses less than one in a microsecond.
    /// </summary>
    public static long NextBaseVersion(long earlier, long highestInLog, DateTimeOffset now) => Math.Max(
        (now - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond, Math.Max(earlier, highestInLog) + (2 * Operation.RestoreVersions));

    public Task BeginAsync() => _loader.RaiseVersionsAsync();

    /// <exception cref="UnavailableException">The store holds only a part of the file, and this loader is of no more use.</exception>
    public async Task LoadAsync(BackupFile file)
    {
        IReadOnlyList<BackupSection> sections = file.ReadAlone(token).Sections;
        KeyRange[] replaced = [.. sections.Index().Where(section => section.Item.PassedMilliseconds is null).Select(section =>
            new KeyRange(section.Item.Start, section.Index + 1 < sections.Count ? sections[section.Index + 1].Start : default))];
        foreach (ColumnFamily family in replaced is [] ? [] : Enum.GetValues<ColumnFamily>())
        {
            // A range delete would take effect also for a loader that was replaced, so the rows are deleted one by one.
            IAsyncEnumerable<BackupRow> present = replaced.ToAsyncEnumerable().SelectMany(range => ListAsync(range, family));
            if (!await present.AnyAsync(token)) continue;
            IAsyncEnumerable<BackupRow> kept = file.ReadAlone(token).Pages.SelectMany(page => page).Where(row => row.Family == family);
            await _loader.LoadAsync(BackupRows.InPages(BackupRows.Changes(present, kept).Where(row => row.IsDeletion)));
        }
        await _loader.LoadAsync(file.ReadAlone(token).Pages);
        if (_loader.MetNewerRows) throw new UnavailableException("The groups no longer take the rows of this silo.");
    }

    public ValueTask DisposeAsync() => _loader.DisposeAsync();

    private IAsyncEnumerable<BackupRow> ListAsync(KeyRange range, ColumnFamily family) =>
        client.ScanAsync(range.Start, range.End, new ScanOptions(family) { KeysOnly = true }, token)
            .Where(row => family != ColumnFamily.Default || ReservedKeyTable.IsRestored(row.Key.Span))
            .Select(row => new BackupRow(family, row.Key, default, Version: 1, TimeToLiveMilliseconds: 0));
}
