using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// This silo's part in the restore of a new store. Until that has ended, the silo passes on no request for data. One
/// silo at a time does the work, and the others wait. A silo without a source checks that no restore is unfinished
/// or about to begin.
/// </summary>
internal sealed partial class SiloRestore(BackupSettings settings, SiloNodes nodes, SiloStore store, SiloRole role,
    StoreProgress progress, RestoreAgreement agreement, IClusterMembershipService membership, ILocalSiloDetails self,
    EarlyGateway gateway, ILogger<SiloRestore> logger)
{
    public const string Reason = "the store may have to be restored first";

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan NoticePeriod = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan HoldPeriod = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a silo without a source holds requests back for an answer that needs a majority.</summary>
    private static readonly TimeSpan LongestHold = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private Task? _run;
    private volatile bool _isConfirmed;
    private long _noticedAt = TimeProvider.System.GetTimestamp();

    private bool HasStore => nodes.FormedStore is not null || nodes.Serving.IsCompleted;

    /// <summary>Completes when the store may serve. The first call begins the work.</summary>
    /// <exception cref="IOException">The restore has failed.</exception>
    public Task EnsureAsync(CancellationToken token)
    {
        lock (_lock) return (_run ??= Task.Run(() => RunAsync(token), token)).WaitAsync(token);
    }

    /// <summary>
    /// For a start that waits for other silos only if it may have to restore. <see cref="ConfirmAsync"/> reports what a
    /// check finds later.
    /// </summary>
    public Task BeginAsync(CancellationToken token)
    {
        Task run = EnsureAsync(token);
        return settings.RestoreFrom is null ? Task.CompletedTask : run;
    }

    /// <summary>Like <see cref="EnsureAsync"/>, but repeats a check that got no answer at the start until it has one.
    /// </summary>
    public async Task ConfirmAsync(CancellationToken token)
    {
        await EnsureAsync(token);
        while (!_isConfirmed)
        {
            await Task.Delay(RetryPause, token);
            _isConfirmed = await TryCheckAsync(token);
        }
    }

    /// <summary>Lets the replicas read the backup themselves if this silo keeps its rows on disk.</summary>
    public StartRestore Prepare(KvClient client) => new(client, TimeProvider.System)
    {
        FillsBy = nodes.Serving.IsCompleted && nodes.FormedStore?.GetStatus().Health?.Engine is not null
            ? nodes.Options.Controller.Placement
            : null,
    };

    /// <summary>Whether this silo may serve without an answer to its check.</summary>
    public async Task<bool> TryServeAsync(CancellationToken token)
    {
        await using KvClient client = store.CreateRestoreClient();
        var proof = new ServedProof(() => nodes.DataReplicas.Select(ServedProof.Describe),
            async () => (await BackupRecords.Restore.ReadAsync(client, Consistency.Stale, token)).Record,
            RaftLockProvider.KeysOf(BackupSettings.LockInstance));
        return await agreement.TryServeAsync(proof);
    }

    private static IOException Refuse(string why, Exception? cause = null) => new(
        $"{OrleansRaftSiloOptions.Section}:{BackupOptionsReader.RestoreFrom}: the store is not restored, so this silo "
        + $"does not start: {why.TrimEnd('.')}.", cause);

    private static string Describe(KeyValueException obstacle) => $"{Reason}, but that cannot be decided yet ({obstacle.Message.TrimEnd('.')})";

    private async Task RunAsync(CancellationToken token)
    {
        if (settings.Follow is not null)
        {
            // The store is closed instead, until this silo knows that it was promoted.
            await nodes.Serving.WaitAsync(token);
            (nodes.WhyHeldBack, _isConfirmed) = (null, true);
            return;
        }
        // The agreement holds only among active silos.
        while (membership.CurrentSnapshot.GetSiloStatus(self.SiloAddress) < SiloStatus.Active && !nodes.Serving.IsFaulted)
            await Task.Delay(HoldPeriod / 5, token);
        if (settings.RestoreFrom is not { } place)
        {
            await HoldDuringAsync(CheckAsync(token), token);
            await nodes.Serving.WaitAsync(token);
            return;
        }
        await using KvClient client = store.CreateRestoreClient();
        try
        {
            StartRestore restore;
            while (!await TryFollowAsync(restore = Prepare(client), client, place, token)) await Task.Delay(RetryPause, token);
            agreement.Vouch(restore.EndVersion);
            if (nodes.Serving.IsCompleted || settings.Continuous is not null) await role.LookForRetirementAsync(token);
            (nodes.WhyHeldBack, _isConfirmed) = (null, true);
        }
        catch (Exception failure) when (failure is not OperationCanceledException && !nodes.Serving.IsFaulted)
        {
            throw Refuse(failure.Message, failure);
        }
    }

    /// <summary>
    /// Holds requests back during the first check. One group without a majority must not keep this silo from serving the others,
    /// so in an outage it lets them pass if the store is known to have served.
    /// </summary>
    private async Task HoldDuringAsync(Task check, CancellationToken token)
    {
        long since = TimeProvider.System.GetTimestamp();
        Task search = Task.CompletedTask;
        while (await Task.WhenAny(check, Task.Delay(HoldPeriod, CancellationToken.None)) != check)
        {
            bool areSilosMissing = progress.NeedsAbsentSilos;
            if (areSilosMissing) since = TimeProvider.System.GetTimestamp();
            bool isOutage = areSilosMissing || TimeProvider.System.GetElapsedTime(since) >= LongestHold;
            bool isCertain = agreement.Stance == RestoreStance.Vouches;
            // Without a store there is nothing to serve. A search can take long, and must not delay the end of the check.
            if (isOutage && !isCertain && search.IsCompleted && (HasStore || progress.Routes.Known is not null))
            {
                await search;
                search = Task.WhenAll(TryServeAsync(token), Task.Delay(RetryPause, token));
            }
            nodes.WhyHeldBack = isOutage && isCertain && !check.IsCompleted ? null : nodes.WhyHeldBack ?? Reason;
        }
        nodes.WhyHeldBack = check.IsCompletedSuccessfully ? null : Reason;
        await check;
    }

    /// <summary>Checks until the store answers, or until all groups here have leaders and the store is known to have served.</summary>
    private async Task CheckAsync(CancellationToken token)
    {
        while (!HasStore) await Task.Delay(HoldPeriod / 5, token);
        while (true)
        {
            bool isLast = nodes.Serving.IsCompleted;
            if (isLast) await nodes.Serving;
            _isConfirmed = await TryCheckAsync(token);
            if (_isConfirmed || (isLast && await TryServeAsync(token))) return;
            await Task.Delay(RetryPause, token);
        }
    }

    /// <summary>For a silo without a source. An outage is no failure here.</summary>
    /// <returns>Whether it is certain that this silo may serve.</returns>
    private async Task<bool> TryCheckAsync(CancellationToken token)
    {
        await using KvClient client = store.CreateRestoreClient();
        string? wait = null;
        try
        {
            var restore = new StartRestore(client, TimeProvider.System);
            if (!nodes.HasRows) wait = await agreement.WhyWaitAsync(() => restore.IsDecidedAsync(token), () => restore.HasBeenWrittenAsync(token));
            if (wait is not null) return false;
            if (await restore.FindUnfinishedAsync(token) is not { } why)
            {
                agreement.Vouch(restore.EndVersion);
                await role.LookForRetirementAsync(token);
                return true;
            }
            nodes.WhyHeldBack = why;
            throw Refuse(why);
        }
        catch (KeyValueException outage)
        {
            wait = Describe(outage);
            return false;
        }
        catch (BackupException unreadable)
        {
            LogNotChecked(logger, unreadable.Message);
            agreement.Vouch(endVersion: 0);
            return true;
        }
        finally
        {
            if (wait is not null && agreement.Stance != RestoreStance.Vouches) Notice(wait);
        }
    }

    /// <returns>Whether the store may serve.</returns>
    private async Task<bool> TryFollowAsync(StartRestore restore, KvClient client, string place, CancellationToken token)
    {
        try
        {
            if (!nodes.Serving.IsCompleted) return await restore.IsKnownToHaveEndedAsync(token);
            await nodes.Serving;
            if (await restore.IsKnownToHaveEndedAsync(token)
                || !await restore.IsDueAsync(agreement, () => LogServed(logger), token))
                return true;
            await gateway.OpenAsync(DescribeProgressAsync, token);
            // The lock only saves work, so a restore that loses it continues.
            bool isRestored = false;
            if (await new JobTurns(client, BackupSettings.LockInstance).TryAloneAsync(
                "restore", async _ => isRestored = await TryRestoreAsync(restore, place, token), token))
                return isRestored;
            Notice("another silo restores the store");
        }
        catch (KeyValueException failure)
            when (failure is OutcomeUnknownException or (UnavailableException and not StoreFullException))
        {
            if (nodes.Serving.IsCompleted) Notice(Describe(failure));
        }
        return false;
    }

    private async Task<bool> TryRestoreAsync(StartRestore restore, string place, CancellationToken token)
    {
        using BackupSource source = settings.OpenSource();
        (BackupFile? Backup, long Rows)? result;
        try
        {
            NoteCheck(done: 0, all: 1);
            result = await restore.RunAsync(source, settings.RestoreAt, NoteCheck, NoteProgress, token);
        }
        finally
        {
            nodes.EndWork(RestoreProgress.Checking);
            nodes.EndWork(RestoreProgress.Loading);
        }
        if (result is not var (restored, rows)) return false;
        if (restored is null) LogEmpty(logger, place);
        else LogRestored(logger, rows, restored.Path, restored.Name);
        return true;
    }

    /// <summary>Asks all silos, because any of them may be doing the work, or be unable to read the backup.</summary>
    private async Task<string> DescribeProgressAsync()
    {
        try
        {
            return RestoreProgress.Describe(await store.Administration.GetStatusAsync()) ?? nodes.WhyHeldBack ?? "the silo is starting";
        }
        catch (KeyValueException failure)
        {
            return Describe(failure);
        }
    }

    private void NoteCheck(long done, long all) =>
        Notice($"this silo checks the backup that it will restore{NoteWork(RestoreProgress.Checking, done, all)}");

    private void NoteProgress(BackupFile backup, long done, long all)
    {
        Notice($"this silo has restored {done} of {all} rows of {backup.Path}{NoteWork(RestoreProgress.Loading, done, all)}");
        nodes.EndWork(RestoreProgress.Checking);
    }

    /// <returns>The time left, as the end of a notice.</returns>
    private string NoteWork(string step, long done, long all) =>
        nodes.NoteWork(step, done, all).Left is { } left ? $"; about {left.TotalSeconds:F0} s are left" : "";

    private void Notice(string state)
    {
        nodes.WhyHeldBack = state;
        if (TimeProvider.System.GetElapsedTime(_noticedAt) < NoticePeriod) return;
        _noticedAt = TimeProvider.System.GetTimestamp();
        LogWaiting(logger, state);
    }

    [LoggerMessage(340, LogLevel.Warning, "The store is new, and {Place} holds no backup. The store begins empty.")]
    private static partial void LogEmpty(ILogger logger, string place);

    [LoggerMessage(341, LogLevel.Warning, "The store was new, and now has the {Rows} rows of {Path} ({Backup}).")]
    private static partial void LogRestored(ILogger logger, long rows, string path, string backup);

    [LoggerMessage(342, LogLevel.Warning, "This silo does not serve yet: {State}.")]
    private static partial void LogWaiting(ILogger logger, string state);

    [LoggerMessage(343, LogLevel.Warning, "This silo starts without checking for an unfinished restore: {Reason}")]
    private static partial void LogNotChecked(ILogger logger, string reason);

    [LoggerMessage(348, LogLevel.Warning, "The store has been written to before, so RestoreFrom restores nothing.")]
    private static partial void LogServed(ILogger logger);
}
