namespace Orleans.Raft.Grains;

/// <summary>Keeps the routes of a silo that has no node up to date, by asking a silo that has one.</summary>
internal sealed class RouteLearner(SiloNodes nodes, SiloRoutes routes, SiloNetwork network)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Runs until it is cancelled. After a call that fails, it asks another silo.</summary>
    /// <param name="findSilos">Returns the silos that may have a node.</param>
    /// <param name="learned">Called after each answer.</param>
    public async Task RunAsync(Func<IReadOnlyList<SiloAddress>> findSilos, Action learned, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            SiloAddress[] silos = [.. findSilos()];
            // The silos that ask should not all choose the same one.
            Random.Shared.Shuffle(silos);
            foreach (SiloAddress silo in silos) await FollowAsync(silo, learned, stopping);
            await Task.Delay(RetryPause, stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    /// <summary>Stays with one silo while it answers, because each silo numbers the versions of its routes itself.
    /// </summary>
    private async Task FollowAsync(SiloAddress silo, Action learned, CancellationToken stopping)
    {
        Guid seen = Guid.Empty;
        while (nodes.FormedStore is null && !stopping.IsCancellationRequested)
        {
            Task<StoreKnowledgeMessage?> call = network.WaitForKnowledgeAsync(silo, seen);
            await ((Task)call).WaitAsync(stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (!call.IsCompletedSuccessfully || await call is not { } message) return;
            routes.Learn(message, hasNewRanges: message.Routes.Version != seen);
            seen = message.Routes.Version;
            learned();
        }
    }
}
