using Microsoft.Extensions.Logging;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>
/// Before a clean stop ends the store's majority, lets the grains of the remaining silos save. Those silos then refuse
/// activations until this one's replicas have closed, so that no grain gets a change that it could not save any more.
/// </summary>
internal sealed partial class LastSave(SiloNodes nodes, SiloAddresses silos, Departures departures, StopSurvey survey,
    ClosedActivations activations, ServingPeers peers, ILocalSiloDetails self, ILogger<LastSave> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private const int MaxFailures = 2;

    private static readonly TimeSpan LongestRelease = TimeSpan.FromSeconds(1);

    private SiloAddress[] _paused = [];

    /// <summary>Stages stop from the highest down. The saving precedes the last shipping, and the release follows the store.</summary>
    public void Participate(ISiloLifecycle lifecycle)
    {
        // If the replicas outlive this silo's grains, those go first, because they may call the others' while they save.
        int stage = nodes.Options.OutlivesGrains ? ServiceLifecycleStage.RuntimeStorageServices + 1 : ServiceLifecycleStage.Active + 3;
        lifecycle.Subscribe("OrleansRaft.LastSave", stage, _ => Task.CompletedTask, PauseOthersAsync);
        lifecycle.Subscribe(
            "OrleansRaft.Release", ServiceLifecycleStage.RuntimeStorageServices - 1, _ => Task.CompletedTask, ReleaseAsync);
    }

    private async Task PauseOthersAsync(CancellationToken token)
    {
        if (token.IsCancellationRequested || departures.AreAllLeaving || await survey.TakeAsync() is not { EndsMajority: true }) return;
        KeyValuePair<string, SiloAddress>[] others = [.. silos.Active.Where(silo => !silo.Value.Equals(self.SiloAddress))];
        _paused = [.. others.Select(silo => silo.Value)];
        LogPausing(logger, others.Length);
        // The rest of the pause is for closing the replicas.
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(nodes.Options.AgreeWithin);
        Task own = activations.DeactivateAllAsync("this silo stops").WaitAsync(limit.Token);
        await Task.WhenAll(others.Select(silo => PauseAsync(silo.Key, silo.Value, limit.Token)));
        await own.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!own.IsCompletedSuccessfully) LogUnsaved(logger, nodes.SiloName, "they were not deactivated in time");
    }

    private async Task PauseAsync(string name, SiloAddress silo, CancellationToken token)
    {
        Exception? failure = null;
        for (int failures = 0; failures < MaxFailures && !token.IsCancellationRequested;)
        {
            Task<bool> asked = peers.Of(silo).PauseGrains(self.SiloAddress, nodes.Options.StopWithin);
            await ((Task)asked.WaitAsync(token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (asked is { IsCompletedSuccessfully: true, Result: true }) return;
            failure = asked.Exception?.InnerException;
            failures = failure is null ? 0 : failures + 1;
        }
        LogUnsaved(logger, name, failure?.Message.TrimEnd('.') ?? "they were not deactivated in time");
    }

    /// <summary>A silo that misses this ends its pause by itself.</summary>
    private async Task ReleaseAsync(CancellationToken token) =>
        await ((Task)Task.WhenAll(_paused.Select(silo => peers.Of(silo).PauseGrains(self.SiloAddress, TimeSpan.Zero)))
            .WaitAsync(LongestRelease, token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    [LoggerMessage(655, LogLevel.Information,
        "This stop ends the store's majority, so the grains of {Silos} other silo(s) are deactivated first, and can save.")]
    private static partial void LogPausing(ILogger logger, int silos);

    [LoggerMessage(656, LogLevel.Warning, "The store loses its majority, and the grains of {Silo} may have unsaved changes: {Reason}.")]
    private static partial void LogUnsaved(ILogger logger, string silo, string reason);
}
