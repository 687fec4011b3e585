using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>
/// Takes backups when they are due. Every silo follows the store's <see cref="ScheduleRecord"/>. The silo that took the
/// last backup takes the next one too, and another takes over if that does not happen.
/// </summary>
internal sealed partial class BackupSchedule(BackupSettings settings, BackupHealth health, ServingDriver serving,
    SiloNodes nodes, SiloStore store, ProviderRuntime runtime, ILogger<BackupSchedule> logger)
    : Job("backups", TimeSpan.Zero)
{
    private const string Work = "backup";

    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    /// <summary>How much longer a silo waits than the one that took the last backup.</summary>
    private static readonly TimeSpan Precedence = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMinutes(1);

    private readonly ObservedAge _attempt = new(runtime.Time);
    private long _checkedAt = runtime.Time.GetTimestamp();

    public override bool IsNeeded => settings is { To: not null, Continuous: null };

    public override async Task RunAsync(CancellationToken token)
    {
        Pause = LongestPause;
        await serving.UntilAsync(state => state is { IsConfirmed: true, Phase: ServingPhase.Serving }, token);
        IBackupPlace place = serving.Folder.Place;
        ScheduleRecord? record = health.Note((await BackupRecords.Schedule.ReadAsync(store.Client, token)).Record);
        TimeSpan wait = UntilDue(record, await ReadWishAsync(token));
        if (wait > TimeSpan.Zero)
        {
            if (wait < LongestPause) Pause = wait;
            else if (runtime.Time.GetElapsedTime(_checkedAt) >= CheckPeriod) await CheckLastAsync(place, token);
        }
        else if (await new JobTurns(store.Client, BackupSettings.LockInstance)
            .TryAloneAsync("backup", async holding => record = await AttemptAsync(place, holding), token))
        {
            Pause = TimeSpan.Zero;
        }
        if (record?.Failure is { } failure) throw new IOException($"The last backup has failed: {failure.Message}");
    }

    /// <summary>A damaged backup counts as a failed one, so health shows it, and the next one comes soon.</summary>
    private async Task CheckLastAsync(IBackupPlace place, CancellationToken token)
    {
        _checkedAt = runtime.Time.GetTimestamp();
        var taker = new BackupTaker(store.Client, place, settings.ReadKey, settings.Keep, settings.Every, runtime.Time);
        if (await BackupRecords.Schedule.ReadAsync(store.Client, token) is ({ } record, var stored)
            && await taker.FindDamageAsync(record, token) is { } failed
            && await BackupRecords.Schedule.TryWriteAsync(store.Client, stored, failed, token))
            LogFailed(logger, failed.Place!, failed.Failure!.Message);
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

    private async Task<ScheduleRecord?> AttemptAsync(IBackupPlace place, CancellationToken token)
    {
        (ScheduleRecord? record, ReadOnlyMemory<byte>? stored) =
            await BackupRecords.Schedule.ReadAsync(store.Client, token);
        Guid? wish = await ReadWishAsync(token);
        if (UntilDue(record, wish) > TimeSpan.Zero) return record;
        if (record is null)
        {
            await BackupRecords.Schedule.TryWriteAsync(store.Client, stored, new(runtime.NewId()), token);
            return null;
        }
        var taker = new BackupTaker(store.Client, place, settings.ReadKey, settings.Keep, settings.Every, runtime.Time)
        {
            Progress = (done, total) => nodes.NoteWork(Work, done, total),
            CheckFolder = serving.Folder.CheckAsync,
            Sign = serving.Folder.SignAsync,
        };
        try
        {
            record = await taker.RunAsync(record with { Writer = nodes.SiloName, Served = wish }, token);
        }
        finally
        {
            nodes.EndWork(Work);
        }
        if (record.Failure is { } failure) LogFailed(logger, record.Place!, failure.Message);
        else LogTaken(
            logger, record.Good!.IsFull ? "full backup" : "backup of changes", record.Good.Rows, record.Place!);
        if (record is { Failure: null, NotRemoved: { } refused })
            LogNotRemoved(logger, refused.Files, record.Place!, refused.Reason);
        await BackupRecords.Schedule.TryWriteAsync(store.Client, stored, record, token);
        return record;
    }

    [LoggerMessage(344, LogLevel.Information, "Wrote and verified a {Kind} with {Rows} rows in {Place}.")]
    private static partial void LogTaken(ILogger logger, string kind, long rows, string place);

    [LoggerMessage(345, LogLevel.Error, "The backup to {Place} has failed, and will be tried again: {Reason}")]
    private static partial void LogFailed(ILogger logger, string place, string reason);

    [LoggerMessage(349, LogLevel.Warning, "{Files} outdated backups stay in {Place}, which refuses to remove them. If "
        + "it locks its files, set Backup:Keep to more than that time. {Reason}")]
    private static partial void LogNotRemoved(ILogger logger, int files, string place, string reason);
}
