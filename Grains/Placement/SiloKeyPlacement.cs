using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace Orleans.Raft.Grains;

/// <summary>
/// Places a grain on the silo named in its key, so that the caller chooses the silo. No grain directory is used, so no
/// call has to wait for the directory when a silo dies. Orleans caches a grain's location for minutes. The cached
/// location becomes stale only if the silo restarts at a different address; then one call fails and Orleans drops the
/// entry.
/// </summary>
[Serializable, GenerateSerializer, Immutable]
internal sealed class SiloKeyPlacement : PlacementStrategy
{
    public override bool IsUsingGrainDirectory => false;
}

[AttributeUsage(AttributeTargets.Class)]
internal sealed class SiloKeyPlacementAttribute() : PlacementAttribute(new SiloKeyPlacement());

internal sealed class SiloKeyPlacementDirector(SiloAddresses silos) : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target,
        IPlacementContext context)
    {
        string silo = target.GrainIdentity.Key.ToString()!;
        return silos.Find(silo) is { } address ? Task.FromResult(address)
            : throw new SiloUnavailableException($"Silo {silo} is not up. The silos that are up: {silos.Describe()}.");
    }
}
