using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// Takes a store's scheduled backups: writes one, reads it back, and removes those that are outdated.
/// </summary>
/// <param name="readKey">Is called for each backup, so that a new key needs no restart.</param>
/// <param name="every">The time between two backups.</param>
internal sealed class BackupTaker(
    KvClient client, IBackupPlace place, Func<BackupKey?> readKey, Retention keep, TimeSpan every, TimeProvider time)
{
    private const int MostAttempts = 3;
    private const int MostListedChains = 100;

    /// <summary>A chain ends when its changes outweigh its full backup, but not for less than this.</summary>
    private const long LeastChangeBytes = 1 << 20;

    /// <summary>Is told how many bytes of a full backup's keys and values are written, and how many there are.</summary>
    public Action<long, long>? Progress { get; init; }

    /// <summary>Throws if the store must not use its folder.</summary>
    public Func<Guid, CancellationToken, Task> CheckFolder { get; init; } = (_, _) => Task.CompletedTask;

    /// <summary>Adds the <see cref="FileSignature"/>.</summary>
    public Func<BackupHead, CancellationToken, Task<BackupHead>> Sign { get; init; } = (head, _) => Task.FromResult(head);

    /// <summary>Makes one attempt, and returns the record with its outcome.</summary>
    public async Task<ScheduleRecord> RunAsync(ScheduleRecord record, CancellationToken token)
    {
        string folder = StoredBackup.FolderOf(record.Store);
        int failures = record.Failure?.Attempts ?? 0;
        record = record with { Place = place.Describe(folder), Attempted = time.GetUtcNow(), Failure = null, Log = null };
        try
        {
            // The place comes first, so that writers do not pause for a backup that cannot be stored.
            await place.PrepareAsync(folder, mayCreate: record.Good is null, token);
            await CheckFolder(record.Store, token);
            if (failures > 0) await MakeRoomAsync(folder, record.Good, BackupPace.Waited(failures, every), token);
            record = record with { Good = await TakeAsync(folder, record, token) };
            await CheckFolder(record.Store, token);
            (BackupCatalog rest, RefusedRemoval? refused) =
                await RemoveOutdatedAsync(folder, record.Good, waited: TimeSpan.Zero, token);
            return record with { Chains = Summarize(rest), NotRemoved = refused };
        }
        catch (Exception failure) when (!token.IsCancellationRequested)
        {
            return record with { Failure = BackupFailure.Of(failure, failures + 1), Attempted = time.GetUtcNow() };
        }
    }

    /// <summary>Looks whether the last good backup could still be restored.</summary>
    /// <returns>The record with the failure; null if there is none.</returns>
    public async Task<ScheduleRecord?> FindDamageAsync(ScheduleRecord record, CancellationToken token)
    {
        string folder = StoredBackup.FolderOf(record.Store);
        if (record is not { Good: not null, Failure: null, Log: null } || record.Place != place.Describe(folder)) return null;
        IReadOnlyList<ChainSummary>? left = record.Chains;
        try
        {
            BackupCatalog catalog = await ListAsync(folder, token);
            if (Find(catalog, record.Good) is not { } last)
            {
                left = Summarize(catalog);
                throw new BackupException("FileNotFound", "a file of the last backup is missing, or in an archive class");
            }
            if (HasChanged(catalog, record)) throw new BackupException("BadBackup", "a file of the last backup has changed its length");
            StoredBackup[] chain = [.. catalog.ChainOf(last)];
            foreach (StoredBackup link in new[] { chain[^1], chain[client.NextRandom() % (ulong)chain.Length] }.Distinct())
            {
                left = Summarize(new BackupCatalog(catalog.All.Where(backup => backup != link).Select(backup => backup.File)));
                await BackupFile.ProbeAsync(link.File.In(place), readKey(), token);
            }
            return null;
        }
        catch (Exception damage) when (damage is BackupException or UnauthorizedAccessException or IOException)
        {
            return record with { Failure = BackupFailure.Of(damage, 1), Chains = left };
        }
    }

    /// <summary>Whether the last chain has the same files as when it was recorded, but another size.</summary>
    private static bool HasChanged(BackupCatalog catalog, ScheduleRecord record) =>
        record.Chains is [.., var recorded] && Summarize(catalog) is [.., var found] && found != recorded && found with { Bytes = recorded.Bytes } == recorded;

    private static ChainSummary[] Summarize(BackupCatalog catalog) =>
    [
        .. catalog.All.Where(catalog.IsWhole).GroupBy(backup => catalog.ChainOf(backup).Last()).Select(chain =>
            new ChainSummary(chain.Key.Moment, chain.Last().Moment, chain.Count(), chain.Sum(link => link.File.Length)))
            .TakeLast(MostListedChains),
    ];

    private async Task<BackupCatalog> ListAsync(string folder, CancellationToken token) =>
        new(await place.ListAsync(folder, isDeep: false, token));

    /// <summary>The last attempt may have failed because the place is full.</summary>
    private async Task MakeRoomAsync(string folder, GoodBackup? good, TimeSpan waited, CancellationToken token)
    {
        try
        {
            await RemoveOutdatedAsync(folder, good, waited, token);
        }
        catch (IOException)
        {
            // This must not prevent the backup. The removal after the backup reports the failure if it lasts.
        }
    }

    private async Task<(BackupCatalog Left, RefusedRemoval? Refused)> RemoveOutdatedAsync(
        string folder, GoodBackup? good, TimeSpan waited, CancellationToken token)
    {
        BackupCatalog catalog = await ListAsync(folder, token);
        // Nothing goes unless a backup that was read back stays, with its whole chain.
        if (good is null || Find(catalog, good) is not { } last) return (catalog, null);
        TimeSpan period = good.Took > every ? good.Took : every;
        return await BackupRemover.RemoveAsync(place, catalog, catalog.FindOutdated(keep, last, period, waited), token);
    }

    /// <summary>
    /// A restore also compares the backups of different stores. Their folders matter for a store's first backup, and
    /// for as long as its positions are ahead of this clock.
    /// </summary>
    private async Task<long> FindNextPositionAsync(BackupCatalog own, CancellationToken token)
    {
        if (own.All.Count > 0 && own.NextPosition <= time.GetUtcNow().ToUnixTimeMilliseconds()) return own.NextPosition;
        try
        {
            return new BackupCatalog((await PlaceListing.ReadAsync(place, token)).Files).NextPosition;
        }
        catch (UnauthorizedAccessException)
        {
            // The place itself must not be listed. A restore cannot do that either, and must name a store's folder.
            return own.NextPosition;
        }
    }

    private static StoredBackup? Find(BackupCatalog catalog, GoodBackup? good) =>
        catalog.All.FirstOrDefault(backup => backup.Id == good?.Id && catalog.IsWhole(backup));

    private async Task<GoodBackup> TakeAsync(string folder, ScheduleRecord record, CancellationToken token)
    {
        long start = time.GetTimestamp();
        BackupCatalog catalog = await ListAsync(folder, token);
        long position = await FindNextPositionAsync(catalog, token);
        BackupKey? key = readKey();
        BackupFile? earlier = HasChanged(catalog, record) ? null : await OpenToExtendAsync(catalog, record.Good, key, token);
        for (int attempt = 1; ; attempt++)
        {
            await using ClusterImage image = await ClusterImage.TakeAsync(client, token);
            try
            {
                BackupContent content = await BackupContent.OfAsync(client, image, token);
                if (earlier is { Head.Image: { } id }
                    && await image.FindChangesAsync(id, token) is { AreMostKnown: true } changes)
                    content = content.Since(earlier, changes, token);
                bool isInOrder = image.Moment.ToUnixTimeMilliseconds() >= position;
                BackupHead head = content.Head;
                if (!isInOrder) head = head with { Id = StoredBackup.NewId(position) };
                head = await Sign(head, token);
                (long rows, long bytes) = await StoreAsync(
                    content with { Head = head }, key, await content.FindBytesAsync(image, token), token);
                return new GoodBackup(
                    head.Id, image.Moment, head.Since is null, rows, bytes, time.GetElapsedTime(start));
            }
            catch (UnavailableException) when (attempt < MostAttempts)
            {
                // A group that is merged into another loses its image.
            }
        }
    }

    /// <summary>Opens the last good backup; null if the next one must be a full one.</summary>
    private async Task<BackupFile?> OpenToExtendAsync(
        BackupCatalog catalog, GoodBackup? good, BackupKey? key, CancellationToken token)
    {
        if (Find(catalog, good) is not { } last) return null;
        StoredBackup[] chain = [.. catalog.ChainOf(last)];
        long changes = chain[..^1].Sum(link => link.File.Length);
        if (chain.Length >= BackupFormat.MaxChainLength || changes > Math.Max(chain[^1].File.Length, LeastChangeBytes))
            return null;
        try
        {
            await Requests.ForEachAsync(chain[1..], link => BackupFile.ProbeAsync(link.File.In(place), key, token));
            return await BackupFile.OpenAsync(last.File.In(place), key, token);
        }
        catch (Exception failure) when (failure is BackupException or UnauthorizedAccessException)
        {
            // The key has changed, or a file cannot be read. A new chain is the cure for both.
            return null;
        }
    }

    private async Task<(long Rows, long Bytes)> StoreAsync(
        BackupContent content, BackupKey? key, long? totalBytes, CancellationToken token)
    {
        string name = StoredBackup.NameOf(content.Head, content.Head.Moment);
        (long rows, long length) = (0, 0);
        var pace = new WorkPace(time, token);
        await place.WriteAsync(name, async write =>
        {
            using var writer = new BackupWriter(key, async bytes =>
            {
                length += bytes.Length;
                await write(bytes);
                await pace.RestIfDueAsync();
            });
            rows = await writer.WriteAsync(content.Head, content.Rows,
                totalBytes is { } total ? _ => Progress?.Invoke(writer.KeyValueBytes, total) : null);
        }, token);
        try
        {
            BackupFile stored = await BackupFile.OpenAsync(new PlacedFile(name, length).In(place), key, token);
            (long kept, long deletions) = await stored.VerifyAsync(token);
            return stored.Head.Id == content.Head.Id && kept + deletions == rows
                ? (rows, length)
                : throw new BackupException("BadBackup", $"'{stored.Path}' does not hold what was written to it");
        }
        catch (Exception) when (!token.IsCancellationRequested)
        {
            // A restore would choose it as the latest. If the place refuses this too, the first failure says more.
            await place.DeleteAsync(name, token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            throw;
        }
    }
}
