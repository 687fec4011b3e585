using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A replica that should be open on this node.</summary>
/// <param name="Start">
/// The group's initial descriptor if this replica was formed with the cluster; null if it starts from a snapshot or a
/// split.
/// </param>
/// <param name="Base">
/// The initial state of a group that was split off, kept until this replica has a durable snapshot of its own. Null in
/// all other cases. The node owns it; see <see cref="IReplicaHost.ForkBase"/>.
/// </param>
/// <param name="IsBesideLeader">
/// Whether this node leads the parent group. If so, this replica should lead the new group.
/// </param>
internal sealed record OwnReplica(
    GroupId Group, ReplicaId Id, GroupDescriptor? Start, GroupStateSnapshot? Base = null, bool IsBesideLeader = false);
