using Microsoft.Extensions.Logging;
using Orleans.Raft.KeyValue;
using static Orleans.Raft.Backups.Observation;

namespace Orleans.Raft.Backups;

/// <summary>
/// Does the work that the <see cref="ServingRules"/> call for, and tells them what it finds. Each kind of work waits
/// alone, because a read without a majority takes long to fail. Thread-safe.
/// </summary>
/// <param name="client">Must reach the store although the silo does not serve. The driver disposes it.</param>
internal sealed partial class ServingDriver(
    BackupSettings settings, KvClient client, RestoreAgreement agreement, IServingHost host, ILogger logger)
    : IAsyncDisposable
{
    /// <summary>A survey visits every replica, so a silo with thousands must survey less often.</summary>
    private static readonly TimeSpan SurveyPausePerReplica = TimeSpan.FromMicroseconds(100);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new(), _ending = new();
    private readonly Exception?[] _failures = new Exception?[Enum.GetValues<ServingWork>().Length];
    private readonly long _began = client.Time.GetTimestamp();
    private LogThrottle? _notices;
    private volatile ServingState _state = ServingRules.Begin(settings.Source);
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task[] _loops = [];
    private bool _isDisposed;

    public ServingState State => _state;

    public KvClient Client => client;

    private TimeSpan Now => client.Time.GetElapsedTime(_began);

    /// <summary>Why the last run of some work has failed; null if it has not.</summary>
    public Exception? FailureOf(ServingWork work) => _failures[(int)work];

    /// <summary>The work runs on the caller's scheduler.</summary>
    public void Start() => _loops =
    [
        RepeatAsync(ServingWork.Survey, 20, SurveyAsync),
        RepeatAsync(ServingWork.Decide, 500, DecideAsync),
        RepeatAsync(ServingWork.Prove, 250, ProveAsync),
        RepeatAsync(ServingWork.Follow, 1000, FollowAloneAsync),
        RepeatAsync(ServingWork.Start, 0, StartApplicationAsync),
        RepeatAsync(ServingWork.Watch, 1000, WatchAsync),
        settings.To is null ? Task.CompletedTask : RepeatAsync(ServingWork.Answer, 2000, token => Lineage.AnswerAsync(token)),
        settings.To is null ? Task.CompletedTask : RepeatAsync(ServingWork.Lineage, 4000, token => Lineage.SurveyAsync(token)),
        RepeatAsync(ServingWork.Drain, 1000, token => EnterAsync(ServingPhase.Demoting, token)),
        settings.Continuous is null ? Task.CompletedTask : RepeatAsync(ServingWork.Ship, 1000, ShipAsync),
    ];

    /// <summary>The only writer of the state.</summary>
    public void Report(Observation seen)
    {
        lock (_lock)
        {
            ServingState before = _state, after = ServingRules.Step(before, seen, Now, settings.Faults);
            host.Publish(before, after);
            _state = after;
            if (after != before) Wake();
            if (after.Phase is ServingPhase.Standby or ServingPhase.Demoting or ServingPhase.Retired && after.Why != before.Why)
                LogClosed(logger, after.Why);
            if (before.Retirement is null && after.Retirement is { IsReplaced: false } demoted)
                host.Inform($"The demotion was requested by {demoted.Caller ?? "an unknown caller"}");
            if (after.LineageProblem is { } problem && problem != before.LineageProblem) LogLineage(logger, problem);
            if (seen is not Waiting || after.WhyHeldBack is null) return;
            // Silos that start together wait briefly for each other, so the period begins with the wait, not with the start.
            if (_notices is null || after.HasTried != before.HasTried) _notices = new(client.Time, TimeSpan.FromSeconds(10));
            if (_notices.TryPass()) LogWaiting(logger, after.Why);
        }
    }

    public async Task UntilAsync(Func<ServingState, bool> holds, CancellationToken token)
    {
        // Task.WaitAsync would leave the scheduler.
        using CancellationTokenRegistration waking = token.Register(Wake);
        while (true)
        {
            Task changed = Volatile.Read(ref _changed).Task;
            token.ThrowIfCancellationRequested();
            if (holds(_state)) return;
            await changed;
        }
    }

    public void BeginStop()
    {
        Report(new Stopping());
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true)) return;
        BeginStop();
        _ending.Cancel();
        await client.DisposeAsync();
        await Tasks.AwaitAllAsync(_loops);
        if (_backup is not null) await _backup.DisposeAsync();
        _backup?.Folder.Place.Dispose();
        _ending.Dispose();
        _stopping.Dispose();
    }

    private void Wake() =>
        Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    private async Task SurveyAsync(CancellationToken token)
    {
        Report(await host.SurveyAsync());
        await Task.Delay(host.Replicas.Count() * SurveyPausePerReplica, client.Time, token);
    }

    private async Task RepeatAsync(ServingWork work, int periodMilliseconds, Func<CancellationToken, Task> run)
    {
        CancellationToken token = (work is ServingWork.Drain or ServingWork.Ship ? _ending : _stopping).Token;
        for (TimeSpan next = Now; !token.IsCancellationRequested;)
        {
            try
            {
                if (next - Now is { Ticks: > 0 } pause) await Task.Delay(pause, client.Time, token);
                await UntilAsync(state => ServingRules.IsDue(state, work), token);
                next = Now + TimeSpan.FromMilliseconds(_backup is { IsUrgent: true } ? 50 : periodMilliseconds);
                await run(token);
                _failures[(int)work] = null;
            }
#pragma warning disable CA1031 // The failure refuses the silo, or a job shows it while the work is repeated.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                if (token.IsCancellationRequested) return;
                _failures[(int)work] = failure;
                if (work is ServingWork.Survey or ServingWork.Decide or ServingWork.Start) Report(new Failed(failure));
            }
        }
    }

    [LoggerMessage(342, LogLevel.Warning, "This silo does not serve yet: {State}.")]
    private static partial void LogWaiting(ILogger logger, string state);

    [LoggerMessage(640, LogLevel.Warning, "This silo runs no grains: {Reason}.")]
    private static partial void LogClosed(ILogger logger, string reason);

    [LoggerMessage(647, LogLevel.Warning, "The backups need attention: {Problem}.")]
    private static partial void LogLineage(ILogger logger, string problem);
}
