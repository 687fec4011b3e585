using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace Orleans.Raft.Grains;

/// <summary>
/// Places a grain on the silo that hosts the node named in its key. The grain is not registered in a grain directory.
/// If it were, it could be deactivated when another silo dies and that silo's directory partition is lost.
/// </summary>
[Serializable, GenerateSerializer, Immutable]
internal sealed class SiloNamePlacement : PlacementStrategy
{
    public override bool IsUsingGrainDirectory => false;
}

/// <summary>Marks a grain class whose key is a <see cref="PeerKey"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class SiloNamePlacementAttribute() : PlacementAttribute(new SiloNamePlacement());

/// <summary>Finds the silo that hosts a node.</summary>
internal sealed class SiloNamePlacementDirector(NodePlaces places) : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target,
        IPlacementContext context)
    {
        string key = target.GrainIdentity.Key.ToString()!;
        if (!PeerKey.TryParse(key, out PeerKey? peer))
            throw new OrleansException($"'{key}' is not a replica key; it must be a group and a node's name, such as "
                + "g1/silo-1.");
        return places.Find(peer.Value.Node) is { } address
            ? Task.FromResult(address)
            : throw new SiloUnavailableException($"no silo hosts {key} now. {places.Describe(peer.Value.Node)}");
    }
}
