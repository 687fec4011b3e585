using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>
/// Takes backups when they are due. Every silo follows the store's <see cref="ScheduleRecord"/>. The silo that took the
/// last backup takes the next one too, and another takes over if that does not happen.
/// </summary>
internal sealed partial class BackupSchedule(BackupSettings settings, BackupHealth health, SiloRestore restore,
    SiloNodes nodes, SiloStore store, IHostApplicationLifetime lifetime, ILogger<BackupSchedule> logger)
    : BackgroundService
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    /// <summary>How much longer a silo waits than the one that took the last backup.</summary>
    private static readonly TimeSpan Precedence = TimeSpan.FromSeconds(5);

    private readonly ObservedAge _attempt = new(Time);

    private static TimeProvider Time => TimeProvider.System;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var running =
            CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, lifetime.ApplicationStopping);
        try
        {
            await restore.ConfirmAsync(running.Token);
        }
        catch (Exception) when (running.IsCancellationRequested || nodes.Serving.IsFaulted)
        {
            // The silo stops, or the start reports why the store does not serve.
            return;
        }
        catch (IOException failure)
        {
            LogNotRestored(logger, failure.Message);
            lifetime.StopApplication();
            return;
        }
        if (settings.To is not { } to) return;
        using IBackupPlace place = BackupPlace.Open(to);
        while (!running.IsCancellationRequested)
        {
            await Task.Delay(await StepAsync(place, running.Token), Time, running.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>The pause until the next step.</returns>
    private async Task<TimeSpan> StepAsync(IBackupPlace place, CancellationToken token)
    {
        try
        {
            TimeSpan wait = UntilDue(health.Note((await BackupRecords.Schedule.ReadAsync(store.Client, token)).Record),
                await ReadWishAsync(token));
            if (wait > TimeSpan.Zero) return wait < LongestPause ? wait : LongestPause;
            await using RaftLockHandle? turn =
                await BackupSettings.LockOf(store.Client, "backup").TryAcquireAsync(default, token);
            if (turn is null) return LongestPause;
            using var holding = CancellationTokenSource.CreateLinkedTokenSource(token, turn.HandleLostToken);
            await AttemptAsync(place, holding.Token);
            return TimeSpan.Zero;
        }
#pragma warning disable CA1031 // No failure of a backup may end the silo.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            // If this silo stops, another repeats the backup.
            if (!token.IsCancellationRequested)
                LogPostponed(
                    logger, failure is OperationCanceledException ? "This silo has lost its turn." : failure.Message);
            return LongestPause;
        }
    }

    private async Task<Guid?> ReadWishAsync(CancellationToken token) =>
        (await BackupRecords.Wish.ReadAsync(store.Client, token)).Record?.Id;

    private TimeSpan UntilDue(ScheduleRecord? record, Guid? wish)
    {
        _attempt.Note(record?.Attempted, record is { Failure: null, Good: { } good } ? good.Took : TimeSpan.Zero);
        // An attempt that was made with a wrong clock must not delay the backups.
        if (record?.Attempted is null || wish != record.Served || _attempt.IsUnknown) return TimeSpan.Zero;
        return BackupPace.PauseAfter(record.Failure?.Attempts ?? 0, settings.Every) - _attempt.Age
            + (record.Writer == nodes.SiloName ? TimeSpan.Zero : Precedence);
    }

    private async Task AttemptAsync(IBackupPlace place, CancellationToken token)
    {
        (ScheduleRecord? record, ReadOnlyMemory<byte>? stored) =
            await BackupRecords.Schedule.ReadAsync(store.Client, token);
        Guid? wish = await ReadWishAsync(token);
        if (UntilDue(record, wish) > TimeSpan.Zero) return;
        if (record is null)
        {
            await BackupRecords.Schedule.TryWriteAsync(store.Client, stored, new ScheduleRecord(Guid.NewGuid()), token);
            return;
        }
        var taker = new BackupTaker(store.Client, place, settings.ReadKey, settings.Keep, settings.Every, Time);
        record = await taker.RunAsync(record with { Writer = nodes.SiloName, Served = wish }, token);
        if (record.Failure is { } failure) LogFailed(logger, record.Place!, failure.Message);
        else LogTaken(
            logger, record.Good!.IsFull ? "full backup" : "backup of changes", record.Good.Rows, record.Place!);
        if (record is { Failure: null, NotRemoved: { } refused })
            LogNotRemoved(logger, refused.Files, record.Place!, refused.Reason);
        await BackupRecords.Schedule.TryWriteAsync(store.Client, stored, record, token);
    }

    [LoggerMessage(344, LogLevel.Information, "Wrote and verified a {Kind} with {Rows} rows in {Place}.")]
    private static partial void LogTaken(ILogger logger, string kind, long rows, string place);

    [LoggerMessage(345, LogLevel.Error, "The backup to {Place} has failed, and will be tried again: {Reason}")]
    private static partial void LogFailed(ILogger logger, string place, string reason);

    [LoggerMessage(346, LogLevel.Warning, "Backups are postponed. {Reason}")]
    private static partial void LogPostponed(ILogger logger, string reason);

    [LoggerMessage(347, LogLevel.Error, "{Reason}")]
    private static partial void LogNotRestored(ILogger logger, string reason);

    [LoggerMessage(349, LogLevel.Warning, "{Files} outdated backups stay in {Place}, which refuses to remove them. If "
        + "it locks its files, set Backup:Keep to more than that time. {Reason}")]
    private static partial void LogNotRemoved(ILogger logger, int files, string place, string reason);
}
