using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>All stored state of a group except its entries.</summary>
/// <param name="Incarnation">How often a replica of the group was opened here.</param>
/// <param name="Replica">The replica whose state is stored; none if it was removed.</param>
/// <param name="Removed">The highest replica id that was removed. Invariant: never falls; below
/// <paramref name="Replica"/>.</param>
/// <param name="Snapshot">The recorded snapshot; null if there is none.</param>
internal readonly record struct GroupMeta(
    ulong Incarnation, ReplicaId Replica, ReplicaId Removed, HardState HardState, SnapshotFile? Snapshot);
