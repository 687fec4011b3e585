using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Follows the log while this silo has the turn, and starts the application once the standby is promoted.</summary>
internal sealed partial class StandbyJob(BackupSettings settings, BackupHealth health, ApplicationGate gate, SiloRole role,
    SiloRestore restore, SiloNodes nodes, SiloLogEvents events, IHostApplicationLifetime lifetime, ILogger<StandbyJob> logger)
    : Job("standby", TimeSpan.Zero)
{
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(250);

    /// <summary>A silo whose steps fail for this long lets the others try. They may reach the destination.</summary>
    private static readonly TimeSpan LongestFailure = TimeSpan.FromSeconds(10);

    private Task _following = Task.CompletedTask;

    public override bool IsNeeded => settings.Follow is not null;

    public override bool ServesApplication => false;

    public override async Task RunAsync(CancellationToken token)
    {
        Pause = PollPeriod;
        StandbyRecord record = health.Standby is null
            ? await StopOnFailureAsync(() => role.EnlistAsync(token), token)
            // A stale read may not show yet what the start has found.
            : health.Standby.IsPromoted ? health.Standby
            : health.Note((await BackupRecords.Standby.ReadAsync(role.Client, Consistency.Stale, token)).Record ?? health.Standby);
        if (record.IsPromoted)
        {
            HasEnded = true;
            if (gate.Opened.IsCompleted) return;
            await StopOnFailureAsync(async () =>
            {
                await role.OpenAsync(record, token);
                return record;
            }, token);
            return;
        }
        if (_following.IsCompleted)
        {
            Task ended = _following;
            _following = FollowAloneAsync(token);
            await ended;
        }
        if (record.Problem is { } problem) throw new JobWaitsException($"The standby does not advance: {problem.TrimEnd('.')}.");
    }

    /// <summary>What would have failed the start stops the host instead.</summary>
    private async Task<StandbyRecord> StopOnFailureAsync(Func<Task<StandbyRecord>> step, CancellationToken token)
    {
        try
        {
            return await step();
        }
        catch (Exception failure) when (!token.IsCancellationRequested)
        {
            LogStops(logger, failure, failure.Message);
            Environment.ExitCode = 1;
            lifetime.StopApplication();
            throw;
        }
    }

    private async Task FollowAloneAsync(CancellationToken token)
    {
        await nodes.Serving.WaitAsync(token);
        await new JobTurns(role.Client, BackupSettings.LockInstance).TryAloneAsync("standby", FollowAsync, token);
        await Task.Delay(4 * PollPeriod, token);
    }

    private async Task FollowAsync(CancellationToken token)
    {
        using IBackupPlace place = BackupPlace.Open(settings.Follow!);
        await using var follower = new LogFollower(role.Client, place, settings.ReadKey, restore.Prepare(role.Client), events);
        for (long soundAt = TimeProvider.System.GetTimestamp(); TimeProvider.System.GetElapsedTime(soundAt) < LongestFailure;)
        {
            if (!await follower.StepAsync(token)) await Task.Delay(follower.HasFailed ? 4 * PollPeriod : PollPeriod, token);
            if (health.Standby is { IsPromoted: true }) return;
            if (!follower.HasFailed) soundAt = TimeProvider.System.GetTimestamp();
        }
    }

    [LoggerMessage(644, LogLevel.Critical, "This silo stops, because its standby or its application cannot start: {Reason}")]
    private static partial void LogStops(ILogger logger, Exception failure, string reason);
}
