using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// The restore at the start of a new store. Every silo follows the <see cref="RestoreRecord"/> before it serves. A
/// store that anybody has written to is never restored.
/// </summary>
/// <param name="client">Must reach the store although the silo does not serve yet.</param>
internal sealed class StartRestore(KvClient client, TimeProvider time)
{
    private const string IsStandby = "the store is a standby; set Follow on this silo too, and not RestoreFrom";

    /// <summary>
    /// The size at which groups split, if the replicas read the backup themselves. That pays for rows on disk. If null,
    /// the rows pass through the log.
    /// </summary>
    public long? FillSplitBytes { get; init; }

    /// <summary>The end version of a restore that was found to have ended; else 0.</summary>
    public long EndVersion { get; private set; }

    /// <summary>Whether any silo with a source has decided yet if the store needs a restore.</summary>
    public async Task<bool> IsDecidedAsync(CancellationToken token) =>
        await ReadAsync(token) is not null;

    /// <summary>For a silo with a source: whether the store still waits for its restore.</summary>
    /// <param name="noteServed">Is called if this silo finds, as the first, that the store has served.</param>
    public async Task<bool> IsDueAsync(RestoreAgreement agreement, Action noteServed, CancellationToken token)
    {
        while (true)
        {
            if (await ReadAsync(token) is { } known)
                return known.Follows ? throw new BackupException("Refused", IsStandby) : !known.HasEnded;
            // If the write that is seen is that of another silo's record, this silo's record is refused.
            var first = new RestoreRecord(Backup: null, BaseVersion: 0,
                HasEnded: !await agreement.MayFillAsync("RestoreFrom", () => HasBeenWrittenAsync(token)));
            if (await BackupRecords.Restore.TryWriteAsync(client, null, first, token) && first.HasEnded) noteServed();
        }
    }

    /// <summary>For a silo without a source: why it must not serve; null if no restore is unfinished.</summary>
    public async Task<string?> FindUnfinishedAsync(CancellationToken token) =>
        await ReadAsync(token) switch
        {
            { Follows: true } => IsStandby,
            { HasEnded: false, Backup: { } id } =>
                $"the store holds only a part of the backup id={id:N}; set RestoreFrom "
                + "on this silo to finish the restore, or begin with empty data directories",
            { HasEnded: false } => "the store waits for its restore; set RestoreFrom on this silo too, or start it again after "
                + "the restore. To give the restore up and begin empty, set it to an empty folder on all silos, and "
                + "BeginEmpty to 'empty-source'",
            _ => null,
        };

    /// <summary>Chooses and checks a backup, or takes the one that was chosen before, and restores it.</summary>
    /// <param name="tryBegin">Gets the chosen backup, or null for an empty source. False ends this call.</param>
    /// <param name="checking">Gets the bytes that are checked, and all bytes.</param>
    /// <param name="progress">Gets the backup, the rows that are done, and all its rows.</param>
    /// <returns>
    /// The backup and its rows, with no backup if the source is empty; null if it has not restored the store.
    /// </returns>
    public async Task<(BackupFile? Backup, long Rows)?> RunAsync(BackupSource source, DateTimeOffset? latest,
        Func<BackupFile?, Task<bool>> tryBegin,
        Action<long, long> checking, Action<BackupFile, long, long> progress, CancellationToken token)
    {
        if (await BackupRecords.Restore.ReadAsync(client, token) is not ({ HasEnded: false } record, var stored))
            return null;
        BackupFile? backup = record.Backup is { } id
            ? await source.OpenAsync(id, token)
            : await source.OpenLatestAsync(latest, time.GetUtcNow(), token);
        if (backup is null && !await tryBegin(null)) return null;
        long rows = 0;
        if (backup is not null)
        {
            backup.ReportTo(checking);
            var restore = new ClusterRestore(client, backup) { Filler = await MakeFillerAsync(token) };
            if (record.Backup is null)
            {
                // The choice is recorded only after the check, so that a wrong key or time can still be corrected.
                record = record with { Backup = backup.Head.Id, BaseVersion = await restore.PrepareAsync(token) };
                if (!await tryBegin(backup)) return null;
                if (!await BackupRecords.Restore.TryWriteAsync(client, stored, record, token)) return null;
                stored = BackupRecords.Restore.Encode(record);
            }
            rows = await restore.FillAsync(record.BaseVersion, (done, all) =>
            {
                backup.ReportTo(null);
                progress(backup, done, all);
            }, token);
            await RestoreEnd.Record(new StoreTransaction(client)).CommitAsync(token);
        }
        if (!await BackupRecords.Restore.TryWriteAsync(client, stored, record with { HasEnded = true }, token)) return null;
        EndVersion = record.EndVersion;
        return (backup, rows);
    }

    public async Task<GroupFiller?> MakeFillerAsync(CancellationToken token) => FillSplitBytes is null ? null
        : new(client, until => BackupRecords.Restored.WriteAsync(client, new RestoredKeys(until), token))
        {
            PartBytes = FillSplitBytes.Value / 2,
            StoredUntil = (await BackupRecords.Restored.ReadAsync(client, token)).Record?.Until ?? [],
        };

    public async Task<bool> HasBeenWrittenAsync(CancellationToken token)
    {
        // A retired store answers no scan.
        if ((await BackupRecords.Retirement.ReadAsync(client, token)).Record is not null) return true;
        foreach (ColumnFamily family in Enum.GetValues<ColumnFamily>())
            if (await client.ScanAsync(default, default, new ScanOptions(family, Limit: 1), token).AnyAsync(token))
                return true;
        // Every write takes a version above 1, also one whose row has been deleted since.
        await using ClusterImage image = await ClusterImage.TakeAsync(client, token);
        return image.HighestVersion > 1;
    }

    private async Task<RestoreRecord?> ReadAsync(CancellationToken token)
    {
        RestoreRecord? record = (await BackupRecords.Restore.ReadAsync(client, token)).Record;
        if (record is { HasEnded: true }) EndVersion = record.EndVersion;
        return record;
    }
}
