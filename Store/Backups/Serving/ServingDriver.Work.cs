using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using static Orleans.Raft.Backups.Observation;

namespace Orleans.Raft.Backups;

/// <content>Each kind of work.</content>
internal sealed partial class ServingDriver
{
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(250);

    /// <summary>A cluster that is cut off from its destination keeps serving, so its start does not wait either.</summary>
    private static readonly TimeSpan LongestLook = TimeSpan.FromSeconds(30);

    /// <summary>How long a silo of a standby waits for the others, or fails before it lets them try.</summary>
    private static readonly TimeSpan StandbyTimeout = TimeSpan.FromSeconds(10);

    /// <summary>With the default <c>StopWithin</c>, a stop then still ends within 25 s.</summary>
    private static readonly TimeSpan LongestLastShipping = TimeSpan.FromSeconds(8);

    private ContinuousBackup? _backup;
    private LineageWatch? _lineage;

    /// <summary>The silo must have a destination.</summary>
    public OwnFolder Folder => Backup.Folder;

    /// <summary>Without continuous backups, it never ships.</summary>
    private ContinuousBackup Backup
    {
        get
        {
            lock (_lock)
            {
                return _backup ??= new(client, settings.OpenPlace(settings.To!), settings.ReadKey,
                    settings.Continuous ?? new(default, default, default), host.Name, host, host.Seeds)
                { CountActivity = () => IdleClaim.CountEntries(host.Replicas) };
            }
        }
    }

    private LineageWatch Lineage =>
        LazyInitializer.EnsureInitialized(ref _lineage, () => new(client, Folder, host.Name, host.Seeds, settings.Faults));

    /// <summary>For a silo that stops: waits until the destination has all writes so far, or logs what it lacks.</summary>
    public async Task<bool> TryShipLastAsync(CancellationToken token)
    {
        if (settings.Continuous is null || settings.Faults.Has(FaultPoint.StopDoesNotShip)
            || State is { Phase: < ServingPhase.Starting or ServingPhase.Refused } or { Retirement.IsReplaced: true }) return true;
        using var timeout = new CancellationTokenSource(LongestLastShipping, client.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token, timeout.Token);
        Backup.IsUrgent = true;
        ScheduleRecord? last = null;
        try
        {
            // The first new cut may have begun before this call. The second has not, whichever silo takes it.
            for (int cuts = 0; ; await Task.Delay(PollPeriod / 10, client.Time, limit.Token))
            {
                ScheduleRecord? record = (await BackupRecords.Schedule.ReadAsync(client, limit.Token)).Record;
                if (last is not null && record?.Good is { } good && good != last.Good) cuts++;
                last = record;
                if (cuts == 2 || record is { Log.IsComplete: true }) return true;
            }
        }
        catch (Exception failure) when (failure is OperationCanceledException or KeyValueException)
        {
            LogNotShipped(logger,
                (last ?? Backup.Record)?.Good is { } good ? $"the writes after {good.Moment.UtcDateTime:s}Z" : "all writes",
                last is null ? "the store does not answer" : last.Failure?.Message.TrimEnd('.') ?? State.LineageProblem
                    ?? (last.Log is { AwaitsFull: true } ? "a full backup is under way" : "no silo has shipped them in time"));
            return false;
        }
    }

    /// <summary>Looks for proof that the store has served. Its reads are stale, and so wake no idle group.</summary>
    public async Task ProveAsync(CancellationToken token)
    {
        if (settings.Follow is not null)
        {
            if ((await BackupRecords.Standby.ReadAsync(client, Consistency.Stale, token)).Record is { } standby)
                Note(standby, isCurrent: false);
            return;
        }
        if (settings.RestoreFrom is null)
            await agreement.TryServeAsync(new(() => host.Replicas.Select(ServedProof.Describe), ReadAsync, host.Locks));
        else if (await ReadAsync() is { HasEnded: true } ended) agreement.Vouch(ended.EndVersion);
        if (agreement.Stance == RestoreStance.Vouches) Report(new Proven());

        async Task<RestoreRecord?> ReadAsync() =>
            (await BackupRecords.Restore.ReadAsync(client, Consistency.Stale, token)).Record;
    }

    private StartRestore NewRestore() =>
        new(client, client.Time) { FillSplitBytes = State.HasLeaders ? host.FillSplitBytes : null };

    private async Task DecideAsync(CancellationToken token)
    {
        bool hadLeaders = State.HasLeaders;
        try
        {
            bool isWhole = await JudgeDirectoryAsync(token) && settings.Source switch
            {
                StoreSource.Follow => Note(await StandbyControl.EnlistAsync(client, agreement, token), isCurrent: true),
                StoreSource.RestoreFrom => await TryRestoreAsync(NewRestore(), token),
                _ => await TryCheckAsync(new StartRestore(client, client.Time), hadLeaders, token),
            };
            if (!isWhole) return;
        }
        catch (KeyValueException outage) when (settings.Source == StoreSource.None
            || outage is OutcomeUnknownException or (UnavailableException and not StoreFullException))
        {
            Report(new Waiting($"{ServingRules.Begin(settings.Source).Why}, but that cannot be decided yet "
                + $"({outage.Message.TrimEnd('.')})", hadLeaders));
            return;
        }
        catch (Exception failure)
        {
            throw new IOException((settings.Follow is null
                ? "OrleansRaft:RestoreFrom: the store is not restored, so this silo does not start"
                : "OrleansRaft:Follow") + $": {failure.Message.TrimEnd('.')}.", failure);
        }
        await LookForRetirementAsync(token);
        Report(new Whole());
    }

    /// <returns>Whether the standby is promoted.</returns>
    private bool Note(StandbyRecord standby, bool isCurrent)
    {
        Report(new StandbyRead(standby, isCurrent));
        if (standby.IsPromoted) agreement.Vouch(endVersion: standby.BaseVersion);
        return standby.IsPromoted;
    }

    /// <summary>For a silo without a source: whether no restore is unfinished, or about to begin.</summary>
    private async Task<bool> TryCheckAsync(StartRestore restore, bool hadLeaders, CancellationToken token)
    {
        try
        {
            if (!host.Replicas.Any(replica => replica.KeyValueBytes > 0) && await agreement.WhyWaitAsync(
                () => restore.IsDecidedAsync(token), () => restore.HasBeenWrittenAsync(token)) is { } wait)
            {
                Report(new Waiting(wait, hadLeaders));
                return false;
            }
            if (await restore.FindUnfinishedAsync(token) is { } why) throw new IOException(why);
        }
        catch (BackupException unreadable)
        {
            if (!Judge(Evidence.UnreadableRestore(unreadable.Message))) return false;
        }
        if (!await JudgeEmptyStoreAsync(hadLeaders, token)) return false;
        agreement.Vouch(restore.EndVersion);
        return true;
    }

    private async Task<bool> TryRestoreAsync(StartRestore restore, CancellationToken token)
    {
        bool isWhole = !await restore.IsDueAsync(agreement, () => LogServed(logger), token);
        if (!isWhole)
        {
            Report(new RestoreDue());
            await host.EnterAsync(ServingPhase.Restoring, token);
            // The lock only saves work, so a restore that loses it continues.
            if (!await host.TryAloneAsync("restore", async _ => isWhole = await TryLoadAsync(restore, token), token))
                Report(new Waiting("another silo restores the store"));
        }
        if (isWhole) agreement.Vouch(restore.EndVersion);
        return isWhole;
    }

    private async Task<bool> TryLoadAsync(StartRestore restore, CancellationToken token)
    {
        using BackupSource source = settings.OpenSource();
        try
        {
            NoteCheck(done: 0, all: 1);
            if (await restore.RunAsync(source, settings.RestoreAt, TryBeginAsync, NoteCheck, NoteLoad, token)
                is not var (backup, rows)) return false;
            if (backup is not null) LogRestored(logger, rows, backup.Path, backup.Name);
            return true;
        }
        finally
        {
            host.NoteProgress(RestoreProgress.Checking, 0, 0);
            host.NoteProgress(RestoreProgress.Loading, 0, 0);
        }

        async Task<bool> TryBeginAsync(BackupFile? backup)
        {
            if (!await JudgeRestoreAsync(backup, source, token)) return false;
            IBackupPlace? place = settings.To is null ? null : Folder.Place;
            var claim = new RestoreClaim(client, place, source, settings.RestoreAt, host.Seeds, settings.Faults);
            return backup is null || await claim.TryClaimAsync(backup, token);
        }

        void NoteCheck(long done, long all) =>
            Say("checks the backup that it will restore", host.NoteWork(RestoreProgress.Checking, done, all));

        void NoteLoad(BackupFile backup, long done, long all)
        {
            Say($"has restored {done} of {all} rows of {backup.Path}", host.NoteWork(RestoreProgress.Loading, done, all));
            host.NoteProgress(RestoreProgress.Checking, 0, 0);
        }

        void Say(string what, TimeSpan? left) => Report(
            new Waiting($"this silo {what}" + (left is null ? "" : $"; about {left.Value.TotalSeconds:F0} s are left")));
    }

    private async Task FollowAloneAsync(CancellationToken token)
    {
        if (await host.TryAloneAsync("standby", FollowAsync, token)) await Task.Delay(4 * PollPeriod, client.Time, token);
    }

    private async Task FollowAsync(CancellationToken token)
    {
        using IBackupPlace place = settings.OpenPlace(settings.Follow!);
        await using var follower =
            new LogFollower(client, place, settings.ReadKey, NewRestore(), host, settings.Faults) { Seeds = host.Seeds };
        _failures[(int)ServingWork.Follow] = null;
        for (TimeSpan soundAt = Now; Now - soundAt < StandbyTimeout && State.Phase == ServingPhase.Standby;)
        {
            if (!await follower.StepAsync(token))
                await Task.Delay(follower.HasFailed ? 4 * PollPeriod : PollPeriod, client.Time, token);
            if (!follower.HasFailed) soundAt = Now;
        }
    }

    private async Task StartApplicationAsync(CancellationToken token)
    {
        // A startup task may call a grain on any silo, so all should have seen the promotion.
        for (TimeSpan end = Now + StandbyTimeout; settings.Follow is not null && Now < end && await agreement.IsAnyFillingAsync();)
            await Task.Delay(PollPeriod, client.Time, token);
        while (State.Phase is (ServingPhase.CheckingProviders or ServingPhase.Starting) and var phase)
            await EnterAsync(phase, token);
    }

    private async Task EnterAsync(ServingPhase phase, CancellationToken token)
    {
        await host.EnterAsync(phase, token);
        Report(new Finished(phase));
    }

    private async Task WatchAsync(CancellationToken token)
    {
        await ReadRetirementAsync(Consistency.Stale, token);
        if (settings.To is not null)
            Report(new LineageRead((await BackupRecords.Lineage.ReadAsync(client, Consistency.Stale, token)).Record?.Problem));
    }

    private async Task ReadRetirementAsync(Consistency consistency, CancellationToken token) =>
        Report(new RetirementRead((await BackupRecords.Retirement.ReadAsync(client, consistency, token)).Record));

    private async Task LookForRetirementAsync(CancellationToken token)
    {
        using var timeout = new CancellationTokenSource(LongestLook, client.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token, timeout.Token);
        try
        {
            // A store is retired also if its backups are no longer continuous.
            if (settings.To is null) await ReadRetirementAsync(Consistency.Linearizable, limit.Token);
            else await Backup.LookForRetirementAsync(limit.Token);
        }
        catch (Exception failure) when (!token.IsCancellationRequested && failure is IOException
            or UnauthorizedAccessException or KeyValueException or BackupException or OperationCanceledException)
        {
            LogPromotionUnknown(logger, failure.Message);
        }
        Report(new RetirementRead(_backup?.Retirement));
    }

    private async Task ShipAsync(CancellationToken token)
    {
        try
        {
            Backup.HasGrains = State.Phase < ServingPhase.Retired;
            await Backup.StepAsync(token);
        }
        finally
        {
            Report(new RetirementRead(Backup.Retirement));
            host.Note(Backup.Record);
        }
        if (Backup.Record?.Failure is { } failure) throw new IOException($"The changes cannot be shipped: {failure.Message}");
    }

    [LoggerMessage(341, LogLevel.Warning, "The store was new, and now has the {Rows} rows of {Path} ({Backup}).")]
    private static partial void LogRestored(ILogger logger, long rows, string path, string backup);

    [LoggerMessage(348, LogLevel.Warning, "The store has been written to before, so RestoreFrom restores nothing.")]
    private static partial void LogServed(ILogger logger);

    [LoggerMessage(641, LogLevel.Warning, "This silo starts without knowing whether a standby was promoted: {Reason}")]
    private static partial void LogPromotionUnknown(ILogger logger, string reason);

    [LoggerMessage(648, LogLevel.Warning, "This silo stops, and the continuous backup may lack {Writes}: {Reason}.")]
    private static partial void LogNotShipped(ILogger logger, string writes, string reason);
}
