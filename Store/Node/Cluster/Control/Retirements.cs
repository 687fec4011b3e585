using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Finds replicas that their group has removed, and replicas of merged groups.</summary>
internal static class Retirements
{
    /// <summary>
    /// Orders to delete a node's obsolete replicas. A replica with an id above all known ones is kept, since it may be
    /// new.
    /// </summary>
    /// <param name="known">Finds a group's descriptor; null if it is unknown.</param>
    /// <param name="isMerged">Whether a group is known to have been merged away.</param>
    public static IEnumerable<RetireDecision> Among(IEnumerable<ReplicaSighting> replicas, NodeName node,
        Func<GroupId, GroupDescriptor?> known, Func<GroupId, bool> isMerged)
    {
        foreach (ReplicaSighting replica in replicas)
        {
            if (isMerged(replica.Group))
                yield return new RetireDecision(replica.Group, replica.Replica, replica.ConfigVersion);
            else if (known(replica.Group) is { } group && group.ConfigVersion > replica.ConfigVersion
                && group.HasLeft(replica.Replica, node)
                && group.Replicas.All(r => r.Role is ReplicaRole.Voter or ReplicaRole.Learner))
                yield return new RetireDecision(replica.Group, replica.Replica, group.ConfigVersion);
        }
    }
}
