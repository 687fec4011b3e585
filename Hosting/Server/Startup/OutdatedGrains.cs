using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Server;

/// <summary>Tells every silo which grains to deactivate. Thread-safe.</summary>
/// <remarks>A call to the grain itself would activate it if it is not active, and would reach only one activation of a
/// stateless worker.</remarks>
internal sealed partial class OutdatedGrains(ServingPeers peers, IClusterMembershipService membership,
    IClusterManifestProvider manifests, IHostApplicationLifetime lifetime, ILogger<OutdatedGrains> logger)
    : IOutdatedGrains
{
    private const int MaxBatch = 1000;
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();

    /// <summary>For each silo, the latest batch. Each is sent once the one before it has been answered.</summary>
    private readonly Dictionary<SiloAddress, Batch> _latest = [];

    public Task DeactivateAsync(GrainId grain)
    {
        SiloAddress[] silos = [.. membership.CurrentSnapshot.Members.Keys.Where(MustBeTold)];
        lock (_lock) return Task.WhenAll(silos.Select(silo => Add(silo, grain)).ToArray());
    }

    /// <summary>A silo of 0.8.0 does not know the call. A manifest comes a moment after its silo.</summary>
    private bool MustBeTold(SiloAddress silo) =>
        membership.CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Active
        && (!manifests.Current.Silos.TryGetValue(silo, out var manifest) || ExpiryRulesAttribute.Deactivates(manifest));

    private Task Add(SiloAddress silo, GrainId grain)
    {
        Batch? latest = _latest.GetValueOrDefault(silo);
        if (latest is not { IsOpen: true, Grains.Count: < MaxBatch })
        {
            Task before = latest?.Sending ?? Task.CompletedTask;
            Batch next = latest = _latest[silo] = new();
            // The batch serves many callers, so it must not join the trace of the first.
            using (ExecutionContext.SuppressFlow()) next.Sending = Task.Run(() => SendAsync(silo, next, before));
        }
        latest.Grains.Add(grain);
        return latest.Sending;
    }

    private async Task SendAsync(SiloAddress silo, Batch batch, Task before)
    {
        await before;
        lock (_lock) batch.IsOpen = false;
        try
        {
            await TellAsync(silo, [.. batch.Grains]);
        }
#pragma warning disable CA1031 // The states have changed already, and the later batches wait for this one.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            LogNotTold(logger, failure, silo, batch.Grains.Count, batch.Grains[0]);
        }
        lock (_lock)
        {
            if (_latest.GetValueOrDefault(silo) == batch) _latest.Remove(silo);
        }
    }

    private async Task TellAsync(SiloAddress silo, GrainId[] grains)
    {
        while (MustBeTold(silo) && !lifetime.ApplicationStopped.IsCancellationRequested)
        {
            try
            {
                await peers.Of(silo).DeactivateOutdated(grains);
                return;
            }
            catch (Exception failure) when (failure is TimeoutException or OrleansException)
            {
                // The silo either answers later, or is declared dead, which ends its activations too.
                await Task.Delay(RetryPause);
            }
        }
    }

    [LoggerMessage(545, LogLevel.Warning, "The silo {Silo} could not be told to deactivate {Count} grains, such as "
        + "{Grain}. If one of them is active there, it serves its expired or edited state until it is deactivated.")]
    private static partial void LogNotTold(
        ILogger logger, Exception failure, SiloAddress silo, int count, GrainId grain);

    private sealed class Batch
    {
        public List<GrainId> Grains { get; } = [];

        public bool IsOpen { get; set; } = true;

        public Task Sending { get; set; } = Task.CompletedTask;
    }
}
