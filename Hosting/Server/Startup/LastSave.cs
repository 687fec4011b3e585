using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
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
    private const string TooSlow = "they were not deactivated in time";

    /// <summary>A grain may call another while it is deactivated. Each round lets such a chain of calls be one grain longer.</summary>
    private const int RoundsBeforePause = 2;

    /// <summary>With this, the default <c>StopWithin</c> and the last shipping, a stop still ends within 30 s.</summary>
    private static readonly TimeSpan MinTime = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan LongestRelease = TimeSpan.FromSeconds(1);

    private SiloAddress[] _paused = [];

    /// <summary>The time for the survey and the saving. They share <c>StopWithin</c> with the moves and the hand-over.</summary>
    public static TimeSpan TimeLeft(OrleansRaftOptions options, TimeSpan used) =>
        // The rest of a pause is for closing the replicas.
        new(Math.Min(options.AgreeWithin.Ticks, Math.Max((options.StopWithin - used).Ticks, MinTime.Ticks)));

    /// <returns>Why the grains may not have saved; null if they are gone.</returns>
    public static async Task<string?> AskUntilGoneAsync(Func<Task<bool>> askAsync, CancellationToken token)
    {
        Exception? failure = null;
        for (int failures = 0; failures < MaxFailures && !token.IsCancellationRequested;)
        {
            Task<bool> asked = askAsync();
            await ((Task)asked.WaitAsync(token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (asked is { IsCompletedSuccessfully: true, Result: true }) return null;
            failure = asked.Exception?.InnerException;
            failures = asked.IsCompletedSuccessfully ? 0 : failures + 1;
        }
        return failure?.Message.TrimEnd('.') ?? TooSlow;
    }

    /// <summary>Stages stop from the highest down. The saving precedes the last shipping, and the release follows the store.</summary>
    public void Participate(ISiloLifecycle lifecycle)
    {
        // If the replicas outlive this silo's grains, those go first, because they may call the others' while they save.
        int stage = nodes.Options.OutlivesGrains ? ServiceLifecycleStage.RuntimeStorageServices + 1 : ServiceLifecycleStage.Active + 3;
        lifecycle.Subscribe("OrleansRaft.LastSave", stage, _ => Task.CompletedTask, PauseOthersAsync);
        lifecycle.Subscribe(
            "OrleansRaft.Release", ServiceLifecycleStage.RuntimeStorageServices - 1, _ => Task.CompletedTask, ReleaseAsync);
    }

    /// <summary>The hand-over has announced this stop already, so of two silos that stop together, at least one counts the other.</summary>
    private async Task PauseOthersAsync(CancellationToken token)
    {
        if (token.IsCancellationRequested || departures.AreAllLeaving) return;
        (long start, TimeSpan left) = (TimeProvider.System.GetTimestamp(), TimeLeft(nodes.Options, nodes.TimeLeaving));
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(left);
        TimeSpan silenceTimeout = new[] { nodes.Options.StopWithin / 3, left * 0.75 }.Min();
        if (await survey.TakeAsync(silenceTimeout, limit.Token) is not { EndsMajority: true } impact) return;
        KeyValuePair<string, SiloAddress>[] others = [.. silos.Active.Where(silo => !silo.Value.Equals(self.SiloAddress))];
        _paused = [.. others.Select(silo => silo.Value)];
        LogPausing(logger, others.Length);
        await DeactivateAsync([.. others.Where(silo => !impact.IsDown(new NodeName(silo.Key))).Select(silo => silo.Value)],
            (left - TimeProvider.System.GetElapsedTime(start)) / 2, limit.Token);
        Task own = activations.DeactivateForStopAsync().WaitAsync(limit.Token);
        await Task.WhenAll(others.Select(silo => PauseAsync(silo.Key, silo.Value, limit.Token)));
        await own.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!own.IsCompletedSuccessfully) LogUnsaved(logger, nodes.SiloName, TooSlow);
    }

    /// <summary>A failure is ignored here, because the pause reports the grains that are left.</summary>
    private async Task DeactivateAsync(SiloAddress[] others, TimeSpan timeout, CancellationToken token)
    {
        if (timeout <= TimeSpan.Zero) return;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(timeout);
        for (int round = 0; round < RoundsBeforePause && !limit.IsCancellationRequested; round++)
        {
            await Task.WhenAll(others.Select(silo => peers.Of(silo).DeactivateGrains()).Append(activations.DeactivateActiveAsync()))
                .WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task PauseAsync(string name, SiloAddress silo, CancellationToken token)
    {
        if (await AskUntilGoneAsync(() => peers.Of(silo).PauseGrains(self.SiloAddress, nodes.Options.StopWithin), token) is { } reason)
            LogUnsaved(logger, name, reason);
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
