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

    /// <summary>The formation record, as <see cref="WriteFormationAsync"/> wrote it; null before the cluster formed.
    /// Storage returns it unchanged.</summary>
    ReadOnlyMemory<byte>? Formation { get; }

    /// <summary>Writes the formation record, durably; throws if there is one already.</summary>
    ValueTask WriteFormationAsync(ReadOnlyMemory<byte> formation);

    /// <summary>Replaces the formation record, durably; throws if there is none yet.</summary>
    ValueTask RewriteFormationAsync(ReadOnlyMemory<byte> formation);

    /// <summary>What is stored of each group, in the order of their ids. Groups whose replica was removed are among
    /// them.</summary>
    IReadOnlyList<StoredReplica> Replicas { get; }

    /// <summary>What is stored of one group. If that is nothing, the answer names neither a replica nor a removed
    /// one.</summary>
    StoredReplica FindReplica(GroupId group);

    /// <summary>
    /// Opens the only valid handle to a replica's storage. An older handle to the same group is fenced first: what it
    /// has submitted is written and is part of what is recovered; what it submits later is dropped.
    /// </summary>
    /// <exception cref="ReplicaRefusedException">The replica was removed from this node, or another replica of the
    /// group has its state here. Nothing was changed, and no handle was fenced.</exception>
    ValueTask<IReplicaStorage> OpenReplicaAsync(GroupId group, ReplicaId replica);

    /// <summary>
    /// Removes a replica of a group from this node for good, and with it all replicas of the group that have a lower
    /// id. Its handle is fenced; its entries, hard state and snapshot are deleted. When this returns, the removal is
    /// durable, and none of these replicas can ever be opened here again. Open readers keep the snapshot until they are
    /// disposed. May be repeated.
    /// </summary>
    ValueTask RetireReplicaAsync(GroupId group, ReplicaId replica);

    /// <summary>
    /// A number that grows with everything that becomes durable here, and never falls: an older copy of the storage has
    /// a lower one. Null if the storage has no such number. May be read from any thread.
    /// </summary>
    ulong? Written => null;

    /// <summary>Whether another process can open this storage without this one noticing. Linearizable reads must then
    /// ask <see cref="ConfirmAsync"/> first. False where a lock rules that out.</summary>
    bool NeedsConfirming { get; }

    /// <summary>Completes when it is certain that at some moment after the call this was still the only valid opening
    /// of the node's storage. Calls that wait at the same time share one question.</summary>
    /// <exception cref="FencedException">Another opening has taken over: no read that waits for this may be
    /// answered.</exception>
    ValueTask ConfirmAsync();

    /// <summary>
    /// Ends as if the process had crashed: queued writes are discarded and never reach the disk, every handle is
    /// fenced, and no observer is told anything any more. The lock on the directory is released.
    /// </summary>
    ValueTask CrashAsync();

    StorageStatus Status { get; }

    /// <summary>Why the storage stopped for good; null while it works. Cheap: nodes read it with every tick.</summary>
    Exception? Failure { get; }

    /// <summary>How long the storage has owed an answer: to the flush under way, or to the question of
    /// <see cref="ConfirmAsync"/> if that has taken longer. Zero if nothing is under way. Cheap: nodes read it with
    /// every tick.</summary>
    TimeSpan StalledFor { get; }

    /// <summary>What does not answer while <see cref="StalledFor"/> grows, and why: a text for people, without secrets.
    /// Null if nothing is under way, or if it is the node's own disk.</summary>
    string? WaitsFor => null;

    /// <summary>The longest flush of the last minute, including one that is under way.</summary>
    TimeSpan SlowestFlush => StalledFor;

    /// <summary>Measures the space that is left; null if this storage cannot tell.</summary>
    /// <exception cref="IOException">The disk did not answer the question.</exception>
    /// <exception cref="FencedException">The storage is closed.</exception>
    ValueTask<StorageSpace?> MeasureSpaceAsync() => default;
}

/// <summary>What is stored of one group.</summary>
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

/// <summary>A node's storage at one moment.</summary>
/// <param name="LogBytes">Size of all log segments on disk.</param>
/// <param name="LiveBytes">Bytes of the log that a restart would need.</param>
/// <param name="SnapshotFiles">How many snapshots are recorded.</param>
/// <param name="StalledFor">See <see cref="INodeStorage.StalledFor"/>.</param>
/// <param name="Failure">Why the storage stopped for good; null while it works.</param>
public sealed record StorageStatus(
    long LogBytes, long LiveBytes, int SnapshotFiles, TimeSpan StalledFor, Exception? Failure);

/// <summary>The space of a node's storage.</summary>
/// <param name="LogReserveBytes">The free bytes that the log needs to go on and to give up its old files.</param>
public readonly record struct StorageSpace(long FreeBytes, long TotalBytes, long LogReserveBytes);
