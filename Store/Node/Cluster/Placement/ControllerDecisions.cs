using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Tells a node to delete a replica that its group has removed.</summary>
/// <param name="ConfigVersion">The version of the configuration that leaves the replica out.</param>
internal sealed record RetireDecision(GroupId Group, ReplicaId Replica, ulong ConfigVersion)
    : Decision(Group, Decision.OrderedReason)
{
    public override string What => $"delete {Replica}";
}

/// <summary>Tells the leader of a merge's source to freeze its group and send the content to the target.</summary>
/// <param name="RangeVersion">The source's range version.</param>
/// <param name="TargetNode">The node that leads the target.</param>
internal sealed record FreezeDecision(
    GroupId Group, MergeId Merge, ulong RangeVersion, GroupId Target, NodeName TargetNode)
    : Decision(Group, Decision.OrderedReason)
{
    public override string What => $"freeze for merge {Merge} and send the content to {Target} on {TargetNode}";
}

/// <summary>Tells the target's leader to abandon a merge, unless it has already taken over the source.</summary>
internal sealed record AbandonDecision(GroupId Group, MergeId Merge) : Decision(Group, Decision.OrderedReason)
{
    public override string What => $"abandon merge {Merge}";
}

/// <summary>Tells the source's leader to resume service, because the merge was abandoned.</summary>
internal sealed record ThawDecision(GroupId Group, MergeId Merge) : Decision(Group, Decision.OrderedReason)
{
    public override string What => $"resume service after the abandoned merge {Merge}";
}
