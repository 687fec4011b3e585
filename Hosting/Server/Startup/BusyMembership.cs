using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Makes the seeds and Orleans' probes wait longer during an overload, because both need the thread pool.</summary>
internal sealed class BusyMembership(SiloNodes nodes, IOptionsMonitor<ClusterMembershipOptions> membership)
{
    private const int OverloadFactor = 2;

    private (ClusterMembershipOptions Options, int UsualLimit)? _raised;

    /// <summary>The seeds' tick is the clock for both.</summary>
    public void Follow(SeedGroup? seeds) => seeds?.FollowLoad(() =>
    {
        SetProbeLimit(isOverloaded: nodes.FormedStore?.Control?.Strain?.Overload is not null);
        return nodes.IsClusterBusy;
    });

    /// <summary>Orleans reads this limit anew for each probe's result.</summary>
    internal void SetProbeLimit(bool isOverloaded)
    {
        if (isOverloaded && _raised is null)
        {
            ClusterMembershipOptions current = membership.CurrentValue;
            _raised = (current, current.NumMissedProbesLimit);
            current.NumMissedProbesLimit *= OverloadFactor;
        }
        else if (!isOverloaded && _raised is var (options, usualLimit))
        {
            options.NumMissedProbesLimit = usualLimit;
            _raised = null;
        }
    }
}
