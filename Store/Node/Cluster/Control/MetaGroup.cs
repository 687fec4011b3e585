using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The group that holds the cluster's own metadata. It is formed with the cluster, but is not in
/// <see cref="FormationRecord.Groups"/> because it owns no keys of the store.
/// </summary>
internal static class MetaGroup
{
    /// <summary>The meta group's limits, which do not depend on those configured for users' data.</summary>
    internal static readonly StoreLimits Limits = new();

    /// <summary>The meta group's initial descriptor, with replicas on the first nodes by name.</summary>
    public static GroupDescriptor FormedBy(FormationRecord formation)
    {
        ArgumentNullException.ThrowIfNull(formation);
        ReplicaPlacement[] replicas =
        [
            .. formation.Nodes.Select(node => node.Name).Order().Take(FormationPlan.ReplicationFactor)
                .Select((node, i) => new ReplicaPlacement(new ReplicaId((ulong)i + 1), node)),
        ];
        return new GroupDescriptor(GroupId.Meta, [], [], RangeVersion: 1, ConfigVersion: 1, replicas);
    }
}
