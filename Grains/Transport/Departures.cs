using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Grains;

/// <summary>
/// Tracks the silos that have announced that they are about to stop. Leadership is no longer transferred to them, so
/// silos that stop at the same time do not wait for each other to take over. Thread-safe.
/// </summary>
internal sealed class Departures(NodePlaces places, SiloAddresses silos, ILocalSiloDetails self,
    SiloTransportClient transports, ILogger<Departures> logger)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan GrainsLimit = TimeSpan.FromSeconds(20);

    // The full address distinguishes the stopping silo from a restarted silo at the same endpoint.
    private readonly ConcurrentDictionary<IPEndPoint, SiloAddress> _leaving = new();

    private readonly TaskCompletionSource _grainsGone = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when this silo, which is stopping, no longer needs the store for its own grains.</summary>
    public Task GrainsGone => _grainsGone.Task;

    /// <summary>Whether all other silos are about to stop.</summary>
    public bool AreAllLeaving => silos.Active.Values.Except(_leaving.Values).All(self.SiloAddress.Equals);

    public void NoteGrainsGone() => _grainsGone.TrySetResult();

    /// <summary>Records that a silo is about to stop.</summary>
    public void Note(SiloAddress silo) => _leaving[silo.Endpoint] = silo;

    /// <summary>Whether the silo that hosts a node is about to stop or has already stopped.</summary>
    public bool IsLeaving(NodeName node) => places.Find(node) is not { } silo
        || (_leaving.TryGetValue(silo.Endpoint, out SiloAddress? left) && left.Equals(silo));

    /// <summary>
    /// Tells all other silos that this silo is about to stop. Messages can get lost, so the announcement is sent at
    /// least once and repeated until <paramref name="done"/> completes.
    /// </summary>
    public async Task AnnounceAsync(Task done)
    {
        do
        {
            foreach (SiloAddress silo in silos.Active.Values)
                if (!silo.Equals(self.SiloAddress)) await TellAsync(silo);
            await Task.WhenAny(done, Task.Delay(Period));
        }
        while (!done.IsCompleted);
    }

    /// <summary>
    /// Called after this silo's grains have been deactivated. Waits until all other stopping silos have deactivated
    /// their grains too, because those grains may need this silo's replicas for a majority. If a call to a silo fails,
    /// the wait for that silo ends.
    /// </summary>
    /// <param name="doAllEnd">Whether all silos deactivate their grains, as in a demotion.</param>
    public async Task WaitForOthersAsync(bool doAllEnd, CancellationToken cancellationToken)
    {
        NoteGrainsGone();
        IEnumerable<SiloAddress> others = silos.Active.Values.Where(silo => doAllEnd || _leaving.Values.Contains(silo))
            .Concat(silos.Leaving.Values).Except([self.SiloAddress]);
        await Task.WhenAll(others.Select(silo => WaitForAsync(silo, cancellationToken))).WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    private async Task WaitForAsync(SiloAddress silo, CancellationToken cancellationToken)
    {
        long start = TimeProvider.System.GetTimestamp();
        while (TimeProvider.System.GetElapsedTime(start) < GrainsLimit && await transports.Of(silo).HasGrains())
            await Task.Delay(Period, cancellationToken);
    }

    private async Task TellAsync(SiloAddress silo)
    {
        try
        {
            await transports.Of(silo).NoteLeaving(self.SiloAddress);
        }
        // An unreachable silo is either stopping too, or will learn of the stop through Orleans' membership.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            DepartureLog.NotTold(logger, silo, failure.Message);
        }
    }
}

internal static partial class DepartureLog
{
    [LoggerMessage(72, LogLevel.Debug, "{Silo} was not told that this silo is about to stop: {Why}")]
    public static partial void NotTold(ILogger logger, SiloAddress silo, string why);
}
