using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Raft.Extensions;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace Orleans.Raft.Server;

/// <summary>What silos ask each other when their applications start and stop.</summary>
[Alias("Orleans.Raft.IServingPeer")]
internal interface IServingPeer : IGrainService
{
    /// <inheritdoc cref="ClosedActivations.DeactivateActiveAsync"/>
    [Alias("DeactivateGrains")]
    Task DeactivateGrains();

    /// <summary>Deactivates this silo's grains, and refuses new ones for a time. Zero ends the caller's pause.</summary>
    /// <returns>Whether the grains are gone. If not, ask again.</returns>
    [Alias("PauseGrains"), ResponseTimeout("00:00:03")]
    Task<bool> PauseGrains(SiloAddress stopping, TimeSpan duration);

    /// <summary>Deactivates these grains if they are active here, because their states have changed without them.
    /// </summary>
    [Alias("DeactivateOutdated"), ResponseTimeout("00:00:03")]
    Task DeactivateOutdated(GrainId[] grains);

    /// <summary>Whether this silo was a standby, and has not run all steps of its application's start yet.</summary>
    [Alias("IsStarting"), ResponseTimeout("00:00:03")]
    Task<bool> IsStarting();
}

[Reentrant]
internal sealed class ServingPeer(GrainId id, Runtime.Silo silo, ILoggerFactory loggers,
    Late<ClosedActivations> activations, Late<ServingHost> host)
    : GrainService(id, silo, loggers), IServingPeer
{
    private static readonly TimeSpan LongestAnswer = TimeSpan.FromMilliseconds(500);

    public Task DeactivateGrains() => activations.Value.DeactivateActiveAsync();

    public async Task<bool> PauseGrains(SiloAddress stopping, TimeSpan duration)
    {
        Task gone = activations.Value.PauseAsync(stopping, duration);
        if (duration > TimeSpan.Zero) await Task.WhenAny(gone, Task.Delay(LongestAnswer));
        return gone.IsCompleted;
    }

    public Task DeactivateOutdated(GrainId[] grains)
    {
        foreach (GrainId grain in grains)
            activations.Value.Deactivate(grain, "its state has expired, or was edited");
        return Task.CompletedTask;
    }

    public Task<bool> IsStarting() => Task.FromResult(host.Value.OwesSteps);
}

/// <summary>Makes references to other silos' <see cref="ServingPeer"/>.</summary>
internal sealed class ServingPeers(IServiceProvider services) : GrainServiceClient<IServingPeer>(services)
{
    public IServingPeer Of(SiloAddress silo) => GetGrainService(silo);
}
