using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>All stored state of a group except its entries.</summary>
/// <param name="Incarnation">How many times a replica of the group has been opened here.</param>
/// <param name="Replica">The replica whose state is stored; none if it was removed.</param>
/// <param name="Removed">
/// The highest replica id that was removed. Invariant: it never decreases, and is lower than <paramref name="Replica"/>
/// if a replica is stored.
/// </param>
/// <param name="Snapshot">The recorded snapshot; null if there is none.</param>
internal readonly record struct GroupMeta(
    ulong Incarnation, ReplicaId Replica, ReplicaId Removed, HardState HardState, SnapshotFile? Snapshot);
