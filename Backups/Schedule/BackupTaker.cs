using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// Takes a store's scheduled backups: writes one, reads it back, and removes those that are outdated.
/// </summary>
/// <param name="readKey">Is called for each backup, so that a new key needs no restart.</param>
internal sealed class BackupTaker(
    KvClient client, IBackupPlace place, Func<BackupKey?> readKey, Retention keep, TimeProvider time)
{
    private const int MostAttempts = 3;
    private const int MostListedChains = 100;

    /// <summary>A chain ends when its changes outweigh its full backup, but not for less than this.</summary>
    private const long LeastChangeBytes = 1 << 20;

    /// <summary>After so much work, a backup rests for as long, to leave the store its processors and disks.</summary>
    private static readonly TimeSpan WorkSlice = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestRest = TimeSpan.FromMilliseconds(50);

    /// <summary>Makes one attempt, and returns the record with its outcome.</summary>
    public async Task<ScheduleRecord> RunAsync(ScheduleRecord record, CancellationToken token)
    {
        string folder = StoredBackup.FolderOf(record.Store);
        int failures = record.Failure?.Attempts ?? 0;
        record = record with { Place = place.Describe(folder), Attempted = time.GetUtcNow(), Failure = null };
        try
        {
            // The place comes first, so that writers do not pause for a backup that cannot be stored.
            await place.PrepareAsync(folder, mayCreate: record.Good is null, token);
            // A full place may get room from this.
            BackupCatalog before = await RemoveOutdatedAsync(folder, record.Good, onlyLists: failures == 0, token);
            record = record with { Good = await TakeAsync(before, record.Good, token) };
            BackupCatalog after = await RemoveOutdatedAsync(folder, record.Good, onlyLists: false, token);
            return record with { Chains = Summarize(after) };
        }
        catch (Exception failure) when (!token.IsCancellationRequested)
        {
            var why = new BackupFailure(CodeOf(failure), failure.Message, failures + 1);
            return record with { Failure = why, Attempted = time.GetUtcNow() };
        }
    }

    private static string CodeOf(Exception failure) => failure switch
    {
        BackupException backup => backup.Code,
        KeyValueException store => store.Code,
        IOException or UnauthorizedAccessException => "FileFailed",
        _ => "Internal",
    };

    private static ChainSummary[] Summarize(BackupCatalog catalog) =>
    [
        .. catalog.All.Where(catalog.IsWhole).GroupBy(backup => catalog.ChainOf(backup).Last()).Select(chain =>
            new ChainSummary(chain.Key.Moment, chain.Last().Moment, chain.Count(), chain.Sum(link => link.File.Length)))
            .TakeLast(MostListedChains),
    ];

    private async Task<BackupCatalog> RemoveOutdatedAsync(
        string folder, GoodBackup? good, bool onlyLists, CancellationToken token)
    {
        var catalog = new BackupCatalog(await place.ListAsync(folder, isDeep: false, token));
        // Nothing goes unless a backup that was read back stays, with its whole chain.
        if (onlyLists || Find(catalog, good) is not { } last) return catalog;
        IReadOnlyList<StoredBackup> outdated = catalog.FindOutdated(keep, time.GetUtcNow(), last);
        foreach (StoredBackup backup in outdated) await place.DeleteAsync(backup.File.Name, token);
        return new BackupCatalog(catalog.All.Except(outdated).Select(backup => backup.File));
    }

    private static StoredBackup? Find(BackupCatalog catalog, GoodBackup? good) =>
        catalog.All.FirstOrDefault(backup => backup.Id == good?.Id && catalog.IsWhole(backup));

    private async Task<GoodBackup> TakeAsync(BackupCatalog catalog, GoodBackup? last, CancellationToken token)
    {
        long start = time.GetTimestamp();
        BackupKey? key = readKey();
        BackupFile? earlier = await OpenToExtendAsync(catalog, last, key, token);
        for (int attempt = 1; ; attempt++)
        {
            await using ClusterImage image = await ClusterImage.TakeAsync(client, token);
            try
            {
                BackupContent content = await BackupContent.OfAsync(client, image, token);
                if (earlier is { Head.Image: { } id }
                    && await image.FindChangesAsync(id, token) is { AreMostKnown: true } changes)
                    content = content.Since(earlier, changes, token);
                // The order of the names must not depend on the clocks of different silos.
                DateTimeOffset least = catalog.All is [.., var latest] ? latest.Moment.AddMilliseconds(1) : default;
                BackupHead head = content.Head.Moment < least ? content.Head with { Moment = least } : content.Head;
                (long rows, long bytes) = await StoreAsync(content with { Head = head }, key, token);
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
        if (chain.Length == BackupFormat.MaxChainLength || changes > Math.Max(chain[^1].File.Length, LeastChangeBytes))
            return null;
        try
        {
            return await BackupFile.OpenAsync(last.File.In(place), key, token);
        }
        catch (BackupException)
        {
            // The key has changed, or the file is damaged. A new chain is the cure for both.
            return null;
        }
    }

    private async Task<(long Rows, long Bytes)> StoreAsync(
        BackupContent content, BackupKey? key, CancellationToken token)
    {
        string name = StoredBackup.NameOf(content.Head);
        (long rows, long length, long worksSince) = (0, 0, time.GetTimestamp());
        await place.WriteAsync(name, async write =>
        {
            using var writer = new BackupWriter(key, async bytes =>
            {
                length += bytes.Length;
                await write(bytes);
                if (time.GetElapsedTime(worksSince) is var worked && worked < WorkSlice) return;
                await Task.Delay(worked < LongestRest ? worked : LongestRest, time, token);
                worksSince = time.GetTimestamp();
            });
            rows = await writer.WriteAsync(content.Head, content.Rows);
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
            await place.DeleteAsync(name, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }
}
