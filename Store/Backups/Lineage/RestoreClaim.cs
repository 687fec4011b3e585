using System.Net;
using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// Records where a restored store comes from. If it backs up beside that store, it becomes its one successor, unless
/// that store answers. Each step can be repeated after a crash.
/// </summary>
/// <param name="place">The destination of the new store's backups; null if it has none.</param>
internal sealed class RestoreClaim(
    KvClient client, IBackupPlace? place, BackupSource source, DateTimeOffset? latest, string seeds, FaultPoints faults)
{
    private const int Polls = 4;

    /// <returns>False if the destination has changed, so that the backup must be chosen again.</returns>
    /// <exception cref="BackupException">This cluster must not continue that timeline.</exception>
    public async Task<bool> TryClaimAsync(BackupFile backup, CancellationToken token)
    {
        StoreOrigin? origin = new(backup.Head.Store is { } first ? [first] : [], Replaces: 0);
        if (await ReadFamilyAsync(backup, token) is { } family && family.Find(backup.Head.Store) is { } from)
        {
            try
            {
                origin = await TrySucceedAsync(family, from, backup, token);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                throw new IOException($"the restore cannot be recorded in '{place!.Describe("")}' ({failure.Message.TrimEnd('.')}); "
                    + "if it is full or read-only, make room or allow writes there, or give this cluster another Backup:To", failure);
            }
        }
        if (origin is not null) await BackupRecords.Lineage.WriteAsync(client, new() { Origin = origin }, token);
        return origin is not null;
    }

    private async Task<StoreFamily?> ReadFamilyAsync(BackupFile backup, CancellationToken token)
    {
        if (place is null || backup.Head.Store is not { } store) return null;
        try
        {
            return await StoreFamily.ReadAsync(place, [store], token);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException
            && !backup.Path.StartsWith(place.Describe($"{store:N}"), StringComparison.Ordinal))
        {
            // A new destination need not work yet. The backups report its failure, and any other timeline in it.
            return null;
        }
    }

    private async Task<StoreOrigin?> TrySucceedAsync(
        StoreFamily family, StoreFamily.Member from, BackupFile backup, CancellationToken token)
    {
        Guid own = (await BackupRecords.Schedule.ChangeAsync(
            client, record => record ?? new(BackupRecords.NewId(client)), token)).Store;
        StoreFamily.Member? last = FindLastOfTimeline(family, from);
        // An earlier run has made the claim, and has crashed afterwards.
        bool isClaimed = last?.Store == own;
        if (!source.IsNamed && !isClaimed) await RequireMayContinueAsync(from, last, backup, token);
        if (last is not null && !isClaimed)
        {
            bool hasReplaced = await TryReplaceAsync(last, own, backup, token);
            if (!hasReplaced) return null;
        }

        StoreFamily.Member parent = last ?? from;
        StoreOrigin origin = isClaimed ? parent.Record.Origin! : StoreOrigin.After(parent.Store, parent.Record.Origin);
        string? promotedSeeds = last?.Record.Origin?.Seeds;
        bool followsPromotion = promotedSeeds is not null || from.IsReplacedByStandby;
        origin = origin with
        {
            Backup = backup.Head.Id,
            Seeds = followsPromotion ? StoreOrigin.Renew(promotedSeeds, seeds) : null,
        };
        await new LineageFiles(place!, own).ChangeAsync(record => record with { Origin = origin }, token);
        return origin;
    }

    /// <summary>The store that continues a backup's timeline today.</summary>
    /// <returns>Null unless there is exactly one. If two timelines continue it, a restore replaces neither.</returns>
    private static StoreFamily.Member? FindLastOfTimeline(StoreFamily family, StoreFamily.Member from)
    {
        if (family.Current.Contains(from)) return from;
        StoreFamily.Member[] heirs = Array.FindAll(family.Current, member => member.Line.Contains(from.Store));
        return heirs is [var only] ? only : null;
    }

    /// <summary>
    /// Keeps a cluster that a standby has replaced from taking the timeline back. An operator who means that names the
    /// store in <c>RestoreFrom</c>, which skips this check.
    /// </summary>
    private async Task RequireMayContinueAsync(
        StoreFamily.Member from, StoreFamily.Member? last, BackupFile backup, CancellationToken token)
    {
        string? promotedSeeds = last?.Record.Origin?.Seeds;
        if (promotedSeeds == StoreOrigin.Shared(seeds))
        {
            throw Refuse(from,
                "a standby was promoted, and both clusters have the same seeds, so this may be the replaced one");
        }

        bool isAmbiguous = last is null;
        bool isOtherClusterPromoted = promotedSeeds is not null && promotedSeeds != seeds;
        // The archive ends with a promotion that the standby has not recorded in its lineage yet.
        bool endsWithPromotion = last == from && backup.Head.Log?.Successor is not null;
        bool isReplaced = isAmbiguous || isOtherClusterPromoted || endsWithPromotion;
        if (isReplaced && !faults.Has(FaultPoint.ReplacedClusterRestores))
            throw Refuse(from, "a standby was promoted, and this is not that cluster");

        LineageStatus? lineage = (await BackupRecords.Lineage.ReadAsync(client, token)).Record;
        if (lineage is { WasRefused: true })
        {
            throw Refuse(from,
                "another cluster ran this store when this one first started; give this one another Backup:To");
        }

        if (last is null) return;
        const string IfTest = "which may only be down; if this is a test cluster, give it another Backup:To, or none";
        if (AreAnonymous(seeds))
        {
            throw Refuse(last, "this silo has no address or cluster id of its own, so it cannot be told from the "
                + $"cluster that wrote these backups, {IfTest}");
        }
        if (promotedSeeds is null && await HasOtherSeedsAsync(last.Store, token))
            throw Refuse(last, $"these are the backups of a cluster with other seeds, {IfTest}");
    }

    /// <summary>Whether any cluster may have these seeds: they are those of a lone silo without an address or on
    /// loopback, or Orleans' default cluster id, which stands for the seeds with another kind of clustering.</summary>
    private static bool AreAnonymous(string seeds)
    {
        if (seeds.Contains(',')) return false;
        if (IPEndPoint.TryParse(seeds, out IPEndPoint? endpoint)) return IPAddress.IsLoopback(endpoint.Address);
        return seeds is "" or "default" || seeds.Split(':')[0].Equals("localhost", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Whether a store's cluster had none of this one's seeds. False if its folder does not say.</summary>
    private async Task<bool> HasOtherSeedsAsync(Guid store, CancellationToken token)
    {
        const int MaxAnchorBytes = 64 << 10;
        string folder = StoredBackup.FolderOf(store);
        var files = new LineageFiles(place!, store);
        await files.PollAsync(token);
        if (files.Listed.FirstOrDefault(file => file.Name == folder + OwnFolder.Anchor)
            is not { Length: > 0 and <= MaxAnchorBytes } anchor) return false;

        byte[] stored = new byte[anchor.Length];
        await place!.ReadAsync(anchor.Name, 0, stored, token);
        string[] theirs = Encoding.UTF8.GetString(stored).TrimEnd('\n').Split(',');
        return !theirs.Intersect(seeds.Split(',')).Any();
    }

    /// <summary>The answer and the claim compete for the record's next version, so no clocks are compared.</summary>
    private async Task<bool> TryReplaceAsync(StoreFamily.Member last, Guid own, BackupFile backup, CancellationToken token)
    {
        var files = new LineageFiles(place!, last.Store);
        FolderEnd end = await files.FindEndAsync(null, token);
        await files.ChangeAsync(record => IsOpen(record) ? record with { IsAsked = true } : record, token);
        for (int poll = 0; poll < Polls && IsOpen(files.Record) && !faults.Has(FaultPoint.RestoreDoesNotAsk); poll++)
        {
            await Task.Delay(LineageWatch.AnswerPeriod, client.Time, token);
            await files.PollAsync(token);
        }

        // A cluster that has not answered still shows by its new files that it runs.
        bool hasAnswered = files.Record.Answers != last.Record.Answers;
        bool isRunning = hasAnswered || (await files.FindEndAsync(end, token)).IsAfter(end);
        if (isRunning)
        {
            await BackupRecords.Lineage.WriteAsync(client, new() { WasRefused = true }, token);
            throw Refuse(last, "another cluster still runs this store; give this one another Backup:To");
        }

        BackupFile? newest = await source.OpenLatestAsync(latest, client.Time.GetUtcNow(), token);
        if (newest?.Head.Id != backup.Head.Id) return false;

        FolderEnd recordedEnd = faults.Has(FaultPoint.SuccessionNotRecorded) ? new(-1, 0) : end;
        var successor = new Succession(own, IsPromotion: false, recordedEnd);
        LineageRecord claimed =
            await files.ChangeAsync(record => IsOpen(record) ? record.With(successor) : record, token);
        return claimed.Successor == successor;

        // Whether the store has neither answered nor got another successor since the family was read.
        bool IsOpen(LineageRecord record) =>
            record.Answers == last.Record.Answers && record.Successor == last.Record.Successor;
    }

    private BackupException Refuse(StoreFamily.Member store, string why) => new("Refused",
        $"{why}. To become the other cluster's standby, empty this one's data directories, and set Follow instead of "
        + "RestoreFrom. To recover or replace the other cluster, make sure that it is stopped, and for one start set "
        + $"RestoreFrom to {StoreFamily.Describe(place!, [store])}");
}
