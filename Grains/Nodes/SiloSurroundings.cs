using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>What the seeds know about the store. A silo with another kind of clustering has no such service.</summary>
internal interface ISeedRecords
{
    /// <summary>Why this new silo is not ready as a seed; null if it is, and from then on.</summary>
    string? WhyNoTableReplica { get; }

    bool HasReplicaOn(string silo);

    /// <exception cref="KeyValueException">The seeds do not answer.</exception>
    Task<bool> HasStoreAsync(CancellationToken cancellationToken);

    /// <exception cref="KeyValueException">The seeds do not answer.</exception>
    Task RecordStoreAsync(CancellationToken cancellationToken);
}

/// <summary>Tells a node what Orleans and the seeds know about the other silos. Thread-safe.</summary>
internal sealed class SiloSurroundings(SiloAddresses silos, SiloNetwork network, SiloVersions versions,
    IClusterMembershipService membership, ILocalSiloDetails self, ISeedRecords? seeds = null)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    public SiloVersions Versions => versions;

    public string? WhyNoTableReplica => seeds?.WhyNoTableReplica;

    /// <summary>The other silos that are up.</summary>
    public IEnumerable<NodeName> Contacts() =>
        silos.Active.Keys.Where(name => name != self.Name && name.Length > 0).Select(name => new NodeName(name));

    public NodeSigns SignsOf(NodeName node)
    {
        ClusterMember[] members = [.. membership.CurrentSnapshot.Members.Values];
        SiloAddress? last = members.Where(member => member.Name == node.Value).Select(member => member.SiloAddress)
            .MaxBy(address => address.Generation);
        bool isTaken = members.Any(member => member.Status == SiloStatus.Active && member.Name != node.Value
            && member.SiloAddress.Endpoint.Equals(last?.Endpoint));
        return (isTaken ? NodeSigns.AddressTaken : NodeSigns.None)
            | (seeds?.HasReplicaOn(node.Value) == true ? NodeSigns.StillNeeded : NodeSigns.None);
    }

    /// <summary>Finds out whether the cluster has a store already. Waits for as long as that is not certain.</summary>
    public async Task<bool> HasStoreAsync(CancellationToken cancellationToken)
    {
        if (seeds is not null && await InsistAsync(seeds.HasStoreAsync, cancellationToken)) return true;
        while (true)
        {
            SiloViewMessage?[] views = await Task.WhenAll(Contacts().Select(silo => network.GetViewAsync(silo)));
            if (views.Any(view => view is { Node: not null } or { HasStore: true })) return true;
            // A silo that does not answer may hold a store. It answers in the end, or Orleans declares it dead.
            if (!views.Contains(null)) return false;
            await Task.Delay(RetryPause, cancellationToken);
        }
    }

    /// <summary>Tells the seeds that there is a store, so that none forms anew while all its silos are down.</summary>
    public Task RecordStoreAsync(CancellationToken cancellationToken) => seeds is null ? Task.CompletedTask
        : InsistAsync(async token =>
        {
            await seeds.RecordStoreAsync(token);
            return true;
        }, cancellationToken);

    private static async Task<bool> InsistAsync(Func<CancellationToken, Task<bool>> call, CancellationToken token)
    {
        while (true)
        {
            try
            {
                return await call(token);
            }
            catch (KeyValueException failure) when (failure.IsStoreOutage())
            {
                await Task.Delay(RetryPause, token);
            }
        }
    }
}
