using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Grains;

/// <summary>Notices that the cluster has declared this silo dead, and stops a silo whose data was deleted.</summary>
internal sealed partial class SiloEndWatch(SiloEnd end, ISiloStatusOracle status, IEnumerable<StorageFailures> storages,
    IFatalErrorHandler fatal, ILogger<SiloEndWatch> logger, IHostApplicationLifetime? application = null)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a silo without data may take for an orderly stop. It may be waiting for its own store.</summary>
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(10);

    private readonly PeriodicTimer _checks = new(CheckPeriod);
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Participate(ISiloLifecycle lifecycle)
    {
        lifecycle.Subscribe("OrleansRaft.Stopped", ServiceLifecycleStage.First, _ => Task.CompletedTask, _ =>
        {
            Dispose();
            return Task.CompletedTask;
        });
        // A silo that stops in order marks itself dead, so the checks end when its stop begins.
        lifecycle.Subscribe("OrleansRaft.End", ServiceLifecycleStage.Active, token =>
        {
            _ = Task.Run(WatchAsync, CancellationToken.None);
            return Task.CompletedTask;
        }, _ =>
        {
            _checks.Dispose();
            return Task.CompletedTask;
        });
    }

    public void Dispose()
    {
        _checks.Dispose();
        _stopped.TrySetResult();
    }

    private async Task WatchAsync()
    {
        while (await _checks.WaitForNextTickAsync())
        {
            if (status.CurrentStatus == SiloStatus.Dead) end.Record("the cluster has declared this silo dead");
            if (storages.SelectMany(storage => storage.Find())
                .FirstOrDefault(failure => failure is DiskException { Failure: DiskFailure.NotFound }) is not { } lost)
                continue;
            await StopAsync(lost);
            return;
        }
    }

    private async Task StopAsync(Exception lost)
    {
        end.Record(lost.Message);
        LogStops(logger, lost.Message);
        if (application is not null)
        {
            // A service manager restarts only a program that failed.
            application.ApplicationStopped.Register(() => Environment.ExitCode = 1);
            _ = Task.Run(application.StopApplication);
        }
        if (await Task.WhenAny(_stopped.Task, Task.Delay(StopLimit)) != _stopped.Task)
            fatal.OnFatalException(this, "The silo has lost its data, and did not stop in time.", lost);
    }

    [LoggerMessage(310, LogLevel.Critical, "This silo stops: {Why}")]
    private static partial void LogStops(ILogger logger, string why);
}
