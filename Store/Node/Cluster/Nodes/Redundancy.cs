using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>What the nodes that are down mean for the groups.</summary>
/// <param name="DegradedGroups">How many groups lack a replica, including those without a majority.</param>
internal sealed record Redundancy(int DownNodes, int DegradedGroups, GroupId[] WithoutMajority)
{
    public static Redundancy Full { get; } = new(0, 0, []);

    /// <param name="wanted">How many voters a group should have.</param>
    public static Redundancy Of(IEnumerable<GroupDescriptor> groups, NodeName[] down, int wanted)
    {
        int degraded = 0;
        List<GroupId> without = [];
        foreach (GroupDescriptor group in groups)
        {
            NodeName[] voters = Voters(group);
            int up = voters.Count(voter => !down.Contains(voter));
            if (up < Math.Max(wanted, voters.Length)) degraded++;
            if (!group.HasMajority(node => !down.Contains(node))) without.Add(group.Group);
        }
        return new Redundancy(down.Length, degraded, [.. without.Order()]);
    }

    /// <summary>While a group's voters change, these are the new ones.</summary>
    public static NodeName[] Voters(GroupDescriptor group) =>
    [
        .. group.Replicas.Where(replica => replica.Role is ReplicaRole.Voter or ReplicaRole.Incoming)
            .Select(replica => replica.Node),
    ];
}
