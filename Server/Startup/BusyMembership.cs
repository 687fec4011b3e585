using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>Makes the seeds and Orleans' probes wait longer during an overload, because both need the thread pool.</summary>
internal sealed class BusyMembership(SiloNodes nodes, IOptionsMonitor<ClusterMembershipOptions> membership)
{
    private const int OverloadFactor = 2;

    private readonly int _missedProbes = membership.CurrentValue.NumMissedProbesLimit;

    public void Follow(SeedGroup? seeds) => seeds?.FollowLoad(() =>
    {
        // Orleans reads this limit anew for each probe's result.
        bool isOverloaded = nodes.FormedStore?.Control?.Strain?.Overload is not null;
        membership.CurrentValue.NumMissedProbesLimit = isOverloaded ? OverloadFactor * _missedProbes : _missedProbes;
        return nodes.IsClusterBusy;
    });
}
