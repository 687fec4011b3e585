using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>A replica that should be open on this node.</summary>
/// <param name="Start">
/// The group's initial descriptor if this replica was formed with the cluster; null if it starts from a snapshot or a
/// split.
/// </param>
/// <param name="Base">The state that its group began with when it was split off; kept until a snapshot of its own is
/// durable. Null for all others.</param>
/// <param name="IsBesideLeader">
/// Whether this node leads the parent group. If so, this replica should lead the new group.
/// </param>
internal sealed record OwnReplica(
    GroupId Group, ReplicaId Id, GroupDescriptor? Start, GroupStateSnapshot? Base = null, bool IsBesideLeader = false);
