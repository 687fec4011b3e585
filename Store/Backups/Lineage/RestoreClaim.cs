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
        StoreFamily.Member[] heirs = family.Current.Contains(from) ? [from]
            : Array.FindAll(family.Current, member => member.Line.Contains(from.Store));
        // If two timelines continue the named backup, this store replaces neither.
        StoreFamily.Member? last = heirs is [var one] ? one : null;
        string? promoted = last?.Record.Origin?.Seeds;
        if (!source.IsNamed && last?.Store != own)
        {
            if (promoted == StoreOrigin.Shared(seeds))
                throw Refuse(from, "a standby was promoted, and both clusters have the same seeds, so this may be the replaced one");
            if ((last is null || (promoted ?? seeds) != seeds || (last == from && backup.Head.Log?.Successor is not null))
                && !faults.Has(FaultPoint.ReplacedClusterRestores))
                throw Refuse(from, "a standby was promoted, and this is not that cluster");
            if ((await BackupRecords.Lineage.ReadAsync(client, token)).Record is { WasRefused: true })
                throw Refuse(from, "another cluster ran this store when this one first started; give this one another Backup:To");
        }
        if (last is not null && last.Store != own && !await TryReplaceAsync(last, own, backup, token)) return null;
        StoreOrigin origin = (last?.Store == own ? last.Record.Origin! : StoreOrigin.After((last ?? from).Store, (last ?? from).Record.Origin))
            with { Backup = backup.Head.Id, Seeds = promoted is null && !from.IsReplacedByStandby ? null : StoreOrigin.Renew(promoted, seeds) };
        await new LineageFiles(place!, own).ChangeAsync(record => record with { Origin = origin }, token);
        return origin;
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
        // Silos of 0.4.0 do not answer, but their new files show that they run.
        if (files.Record.Answers != last.Record.Answers || (await files.FindEndAsync(end, token)).IsAfter(end))
        {
            await BackupRecords.Lineage.WriteAsync(client, new() { WasRefused = true }, token);
            throw Refuse(last, "another cluster still runs this store; give this one another Backup:To");
        }
        if ((await source.OpenLatestAsync(latest, client.Time.GetUtcNow(), token))?.Head.Id != backup.Head.Id) return false;
        var successor = new Succession(own, IsPromotion: false, faults.Has(FaultPoint.SuccessionNotRecorded) ? new(-1, 0) : end);
        return (await files.ChangeAsync(record => IsOpen(record) ? record.With(successor) : record, token)).Successor == successor;

        bool IsOpen(LineageRecord record) => record.Answers == last.Record.Answers && record.Successor == last.Record.Successor;
    }

    private BackupException Refuse(StoreFamily.Member store, string why) => new("Refused",
        $"{why}. To become the other cluster's standby, empty this one's data directories, and set Follow instead of RestoreFrom. "
        + $"To replace the other cluster, stop it, and for one start set RestoreFrom to {StoreFamily.Describe(place!, [store])}");
}
