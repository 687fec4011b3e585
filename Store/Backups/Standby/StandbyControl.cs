using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>What people ask of a standby and of the cluster that it follows. The silos see the wishes in the store's records.</summary>
internal sealed class StandbyControl(IKeyValueStore store, TimeProvider time, FaultPoints faults = default)
{
    public const string NotLoaded = "the standby has not loaded its first backup yet, so it has no moment to serve";

    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(2);

    /// <summary>Who asks, for the silos' logs.</summary>
    public string? Caller { get; init; }

    /// <inheritdoc cref="BackupWish.ChoosesHistory"/>
    public bool ChoosesHistory { get; init; }

    /// <summary>Makes a new store a standby, unless it is or was one.</summary>
    /// <exception cref="BackupException">The store has other data, or a silo serves it.</exception>
    public static async Task<StandbyRecord> EnlistAsync(KvClient client, RestoreAgreement agreement, CancellationToken token)
    {
        while (true)
        {
            if (await ReadStandbyAsync(client, token) is { } known)
                return await RequireNotEndedAsync(client, known, token);

            var restore = new StartRestore(client, client.Time);
            bool isEmpty = await agreement.MayFillAsync("Follow", () => restore.HasBeenWrittenAsync(token));
            // The only write may have been another silo's record of this standby, so that record is read again.
            bool hasOtherData = !isEmpty && await ReadStandbyAsync(client, token) is null;
            if (hasOtherData)
            {
                throw new BackupException("Refused",
                    "the store has been written to, if only by a start with RestoreFrom, so it cannot become a standby; "
                    + "begin with empty data directories, or leave out Follow");
            }

            // If another silo has written the records first, the next round reads them.
            StoreTransaction write = BackupRecords.Standby.Require(new StoreTransaction(client), null);
            write = BackupRecords.Restore.Require(write, null);
            write = BackupRecords.Standby.Put(write, new StandbyRecord(BackupRecords.NewId(client)));
            write = BackupRecords.Restore.Put(write, new RestoreRecord(null, 0, HasEnded: false) { Follows = true });
            await write.CommitAsync(token);
        }
    }

    /// <summary>Says what a promotion would do.</summary>
    /// <exception cref="BackupException">The cluster cannot be promoted.</exception>
    public async Task<string> PlanPromotionAsync(CancellationToken token) => (await BackupRecords.Standby.ReadAsync(store, token)).Record switch
    {
        null => throw new BackupException("Refused", "this cluster is not a standby"),
        { IsPromoted: true } promoted => $"This cluster was promoted already. {Describe(promoted)}",
        { Moment: null } loading when !faults.Has(FaultPoint.PromotedBeforeLoad) =>
            throw new BackupException("Refused", loading.Problem is null ? NotLoaded : $"{NotLoaded} ({loading.Problem.TrimEnd('.')})"),
        { IsComplete: true } standby =>
            $"The standby will serve the store as of {standby.Moment?.UtcDateTime:s}Z. The first cluster is demoted, so no write is lost.",
        var standby => $"The standby will serve the store as of {standby.Moment?.UtcDateTime:s}Z, or of a later moment that reaches the "
            + "destination first. Writes after that are lost. Stop the first cluster: if it cannot reach the destination, it keeps serving."
            + (standby.Problem is null ? "" : $" The standby does not advance: {standby.Problem}."),
    };

    /// <summary>Promotes the standby, and says which moment it serves.</summary>
    /// <exception cref="BackupException">The promotion was refused, or has failed.</exception>
    /// <exception cref="OutcomeUnknownException">No silo has answered in time.</exception>
    public async Task<string> PromoteAsync(Guid wish, CancellationToken token)
    {
        await PlanPromotionAsync(token);
        await BackupRecords.Promotion.WriteAsync(store, new BackupWish(wish, Caller, ChoosesHistory), token);
        StandbyRecord answered = await WaitAsync(BackupRecords.Standby, record => record.IsPromoted || record.Served == wish,
            "The standby is not promoted yet, but still may be. See `status`.", token);
        return answered.IsPromoted
            ? Describe(answered)
            : throw new BackupException("Refused", $"the standby is not promoted: {answered.Refusal}");
    }

    /// <summary>Says what a demotion would do.</summary>
    /// <exception cref="BackupException">The cluster's last writes could not be shipped.</exception>
    public async Task<string> PlanDemotionAsync(CancellationToken token)
    {
        if ((await BackupRecords.Retirement.ReadAsync(store, token)).Record is { } retired)
            return retired.IsReplaced ? throw new BackupException("Refused", retired.Reason) : "This cluster was demoted already.";
        if ((await BackupRecords.Standby.ReadAsync(store, token)).Record is { IsPromoted: false })
            throw new BackupException("Refused", "this cluster is a standby; demote the one that it follows");
        LineageStatus? lineage = (await BackupRecords.Lineage.ReadAsync(store, token)).Record;
        // In a contest the standby stands still, and it may follow the other timeline.
        if (lineage?.Problem is { } problem) throw new BackupException("Refused", $"this cluster keeps serving, because {problem}");
        return (await BackupRecords.Schedule.ReadAsync(store, token)).Record switch
        {
            { Log.AwaitsFull: false, Good: not null, Failure: null } record =>
                $"This cluster stops serving for good, and ships its last writes to {record.Place}. This cannot be undone. "
                + (lineage is { HasStandby: true } ? "A standby has lately reported that it is current." : "Check first that its standby follows.")
                + WarningOf(lineage),
            { Log: not null } record => throw new BackupException("Refused",
                $"the continuous backup is not up to date ({record.Failure?.Message ?? "a full backup is under way"}), so writes could be lost"),
            _ => throw new BackupException("Refused", "this cluster has no continuous backup that a standby could follow"),
        };
    }

    /// <summary>Makes the cluster stop serving, and waits until the destination has its last write.</summary>
    /// <inheritdoc cref="PromoteAsync"/>
    public async Task<string> DemoteAsync(CancellationToken token)
    {
        await PlanDemotionAsync(token);
        string warning = WarningOf((await BackupRecords.Lineage.ReadAsync(store, token)).Record);
        await BackupRecords.Retirement.TryWriteAsync(store, null, new RetirementRecord(IsReplaced: false) { Caller = Caller }, token);
        ScheduleRecord shipped = await WaitAsync(BackupRecords.Schedule, record => record.Log is { IsComplete: true },
            "The cluster is demoted, but its last writes are not shipped yet. See `backups`, and run this again.", token);
        return $"The cluster serves no more, and {shipped.Place} has all its writes. Promote the standby now.{warning}"
            + (warning == "" ? "" : " If none follows that folder, start one with Follow set to it, and promote that.");
    }

    private static async Task<StandbyRecord?> ReadStandbyAsync(KvClient client, CancellationToken token) =>
        (await BackupRecords.Standby.ReadAsync(client, token)).Record;

    /// <exception cref="BackupException">A recovery has ended the standby without a promotion.</exception>
    private static async Task<StandbyRecord> RequireNotEndedAsync(
        KvClient client, StandbyRecord known, CancellationToken token)
    {
        if (known.IsPromoted) return known;
        RestoreRecord? restore = (await BackupRecords.Restore.ReadAsync(client, token)).Record;
        if (restore is { Follows: true }) return known;

        // Either the promotion came between these reads, or a recovery has ended the restore in another group.
        if (await ReadStandbyAsync(client, token) is { IsPromoted: true } promoted) return promoted;
        throw new BackupException("Refused",
            "a recovery has ended this standby; begin with empty data directories, or leave out Follow");
    }

    private static string WarningOf(LineageStatus? lineage) =>
        lineage is { HasStandby: true } ? "" : " Warning: no standby has lately reported that it is current.";

    private static string Describe(StandbyRecord promoted) => $"It serves the store as of {promoted.Moment?.UtcDateTime:s}Z. "
        + (promoted.IsComplete ? "No write was lost." : "Later writes are lost. Stop the first cluster if it still runs.");

    private async Task<T> WaitAsync<T>(RecordRow<T> row, Func<T, bool> isDone, string unknown, CancellationToken token) where T : class
    {
        for (long began = time.GetTimestamp(); time.GetElapsedTime(began) < LongestWait; await Task.Delay(PollPeriod, time, token))
        {
            try
            {
                if ((await row.ReadAsync(store, token)).Record is { } record && isDone(record)) return record;
            }
            catch (UnavailableException)
            {
                // The wish is stored, so only its outcome counts.
            }
        }
        throw new OutcomeUnknownException(unknown);
    }
}
