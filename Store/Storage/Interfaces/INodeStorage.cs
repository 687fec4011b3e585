using System.ComponentModel;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// All durable state of one node: its identity, its formation record, and one storage per replica, all writing to one
/// shared log. Members may be called from any thread; completions run on the caller's scheduler.
/// </summary>
public interface INodeStorage : IAsyncDisposable
{
    /// <summary>The random identity of this data directory, made when it was created.</summary>
    StoreId StoreId { get; }

    /// <summary>
    /// The formation record, which describes the cluster that this node belongs to; null before the cluster has formed.
    /// The storage returns exactly the bytes that were passed to <see cref="WriteFormationAsync"/>.
    /// </summary>
    ReadOnlyMemory<byte>? Formation { get; }

    /// <summary>Writes the formation record, durably; throws if there is one already.</summary>
    ValueTask WriteFormationAsync(ReadOnlyMemory<byte> formation);

    /// <summary>Replaces the formation record, durably; throws if there is none yet.</summary>
    ValueTask RewriteFormationAsync(ReadOnlyMemory<byte> formation);

    /// <summary>
    /// The stored state of each group, sorted by group id. Includes groups whose replica was removed.
    /// </summary>
    IReadOnlyList<StoredReplica> Replicas { get; }

    /// <summary>The stored state of one group. If nothing is stored, both replica ids in the result are none.</summary>
    StoredReplica FindReplica(GroupId group);

    /// <summary>
    /// Opens a replica's storage and returns the only valid handle to it. Any older handle to the same group is fenced
    /// first. Writes submitted to the older handle before that point complete and become part of the recovered state.
    /// Writes submitted to it afterwards are dropped.
    /// </summary>
    /// <exception cref="ReplicaRefusedException">The replica was removed from this node, or another replica of the
    /// group has its state here. Nothing was changed, and no handle was fenced.</exception>
    ValueTask<IReplicaStorage> OpenReplicaAsync(GroupId group, ReplicaId replica);

    /// <summary>
    /// Permanently removes a replica from this node, along with all replicas of the same group that have a lower id.
    /// The replica's handle is fenced, and its entries, hard state and snapshot are deleted. When this returns, the
    /// removal is durable, and none of these replicas can ever be opened here again. Open readers can still read the
    /// snapshot until they are disposed. It is safe to repeat this call.
    /// </summary>
    ValueTask RetireReplicaAsync(GroupId group, ReplicaId replica);

    /// <summary>
    /// A counter that increases with every durable write and never decreases, so an older copy of the storage has a
    /// lower value. Null if the storage has no such counter. May be read from any thread.
    /// </summary>
    ulong? Written => null;

    /// <summary>
    /// Whether another process can open this storage without this process noticing. If so, linearizable reads must call
    /// <see cref="ConfirmAsync"/> first. False if a lock keeps other processes out.
    /// </summary>
    bool NeedsConfirming { get; }

    /// <summary>
    /// Confirms that no other process has opened the node's storage. The check runs after this call begins, so an
    /// earlier result is never reused. Calls that wait at the same time share one check.
    /// </summary>
    /// <exception cref="FencedException">
    /// Another process has opened the storage. The reads that wait for this check must not be answered.
    /// </exception>
    ValueTask ConfirmAsync();

    /// <summary>
    /// Closes the storage as if the process had crashed. Queued writes are discarded and never reach the disk, every
    /// handle is fenced, and observers get no further notifications. The lock on the directory is released.
    /// </summary>
    ValueTask CrashAsync();

    StorageStatus Status { get; }

    /// <summary>Why the storage stopped for good; null while it works. Cheap: nodes read it with every tick.</summary>
    Exception? Failure { get; }

    /// <summary>
    /// How long the current flush or the current check of <see cref="ConfirmAsync"/> has taken, whichever is longer.
    /// Zero if neither is running. Cheap: nodes read it with every tick.
    /// </summary>
    TimeSpan StalledFor { get; }

    /// <summary>
    /// Describes what the storage waits for while <see cref="StalledFor"/> grows, and why. The text is for people and
    /// holds no secrets. Null if the storage is not waiting, or waits for the node's own disk.
    /// </summary>
    string? WaitsFor => null;

    /// <summary>The longest flush of the last minute, including one that is under way.</summary>
    TimeSpan SlowestFlush => StalledFor;

    /// <summary>Measures the space that is left; null if this storage cannot tell.</summary>
    /// <exception cref="IOException">The disk could not report its free space.</exception>
    /// <exception cref="FencedException">The storage is closed.</exception>
    ValueTask<StorageSpace?> MeasureSpaceAsync() => default;
}

/// <summary>The stored state of one group.</summary>
/// <param name="Replica">The replica whose state is stored; none if there is none.</param>
/// <param name="Removed">The highest id of a removed replica; none if none was removed.</param>
/// <param name="Snapshot">The recorded snapshot; null if there is none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct StoredReplica(GroupId Group, ReplicaId Replica, ReplicaId Removed, SnapshotFile? Snapshot)
{
    /// <summary>Whether a replica may be opened here: it was not removed, and no other replica of the group has its
    /// state here.</summary>
    public bool MayOpen(ReplicaId replica) => replica > Removed && (Replica.IsNone || Replica == replica);
}

/// <summary>The status of a node's storage at one point in time.</summary>
/// <param name="LogBytes">Size of all log segments on disk.</param>
/// <param name="LiveBytes">Bytes of the log that a restart would need.</param>
/// <param name="SnapshotFiles">How many snapshots are recorded.</param>
/// <param name="StalledFor">See <see cref="INodeStorage.StalledFor"/>.</param>
/// <param name="Failure">Why the storage stopped for good; null while it works.</param>
public sealed record StorageStatus(
    long LogBytes, long LiveBytes, int SnapshotFiles, TimeSpan StalledFor, Exception? Failure);

/// <summary>The free and total space of a node's storage.</summary>
/// <param name="LogReserveBytes">
/// The free bytes that the log needs to keep writing and to release its old files.
/// </param>
public readonly record struct StorageSpace(long FreeBytes, long TotalBytes, long LogReserveBytes);
