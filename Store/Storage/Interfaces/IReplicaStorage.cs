using System.ComponentModel;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// One replica's durable state. <see cref="Submit"/> returns immediately, and writes become durable in the order in
/// which they were submitted.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IReplicaStorage
{
    GroupId Group { get; }

    ReplicaId Replica { get; }

    /// <summary>A counter that increases each time this replica is opened.</summary>
    ulong Incarnation { get; }

    /// <summary>
    /// Whether this handle is still valid. Becomes permanently false when the replica is reopened or removed, or when
    /// the storage closes or fails. May be read from any thread.
    /// </summary>
    bool IsCurrent { get; }

    /// <summary>
    /// The state that was durable when this handle was opened. Read it before the first <see cref="Submit"/>, which
    /// discards it.
    /// </summary>
    RecoveredReplica Recovered { get; }

    /// <summary>
    /// Queues a write. <paramref name="observer"/> is notified when the write is durable or the storage fails, but not
    /// if the handle is fenced or the node crashes. Writes submitted to a fenced handle are dropped.
    /// </summary>
    void Submit(PersistRequest request, IPersistenceObserver observer);

    /// <summary>
    /// Starts writing a new snapshot, leaving existing snapshots in place. The new snapshot takes effect only once it
    /// is durably recorded, either by <see cref="RecordSnapshotAsync"/> or by a write whose
    /// <see cref="PersistRequest.Snapshot"/> is the snapshot's last entry.
    /// </summary>
    /// <param name="last">The last entry the snapshot covers.</param>
    ValueTask<ISnapshotWriter> CreateSnapshotAsync(EntryId last);

    /// <summary>
    /// Records a finished snapshot of this replica's own state. When this returns, the record is durable, and the log
    /// entries that the snapshot covers are no longer needed. The snapshot before it is removed as soon as nobody reads
    /// it.
    /// </summary>
    ValueTask RecordSnapshotAsync(SnapshotFile file);

    /// <summary>
    /// Like <see cref="RecordSnapshotAsync"/>, but the snapshot also replaces one that ends with the same entry. It
    /// must be another form of the same state.
    /// </summary>
    ValueTask ReplaceSnapshotAsync(SnapshotFile file) =>
        throw new NotSupportedException("This storage cannot replace a snapshot.");

    /// <summary>Opens a snapshot for reading: the recorded one, or one that is finished and not recorded yet. It stays
    /// readable until the reader is disposed.</summary>
    ValueTask<ISnapshotReader> OpenSnapshotAsync(SnapshotFile file);

    /// <summary>The recorded snapshot; null if there is none.</summary>
    SnapshotFile? Snapshot { get; }
}

/// <summary>
/// Receives the outcome of a replica's writes. The journal calls it from its write loop, so an implementation must do
/// no more than record the outcome, for example by posting to an inbox.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IPersistenceObserver
{
    /// <summary>All writes up to this number are durable.</summary>
    void Persisted(ulong number);

    /// <summary>
    /// The storage has failed permanently. Writes that were not reported as durable may or may not be durable.
    /// </summary>
    void StorageFailed(Exception failure);
}

/// <summary>The state that a replica finds when its storage is opened.</summary>
/// <param name="State">Hard state, the snapshot's last entry, and the entries after it.</param>
/// <param name="Snapshot">The recorded snapshot file; null if none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RecoveredReplica(RaftState State, SnapshotFile? Snapshot);

/// <summary>A snapshot. It covers the group's state up to <paramref name="Last"/>.</summary>
/// <param name="Replica">
/// The replica that wrote the snapshot. A later replica of the group on the same node never uses this snapshot.
/// </param>
/// <param name="Checksum">CRC-32C of the whole content.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SnapshotFile(GroupId Group, ReplicaId Replica, EntryId Last, long LengthBytes, uint Checksum);

/// <summary>
/// Writes one snapshot. Disposing the writer deletes the partial snapshot unless <see cref="FinishAsync"/> has
/// succeeded. A disk error during writing affects only this snapshot.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ISnapshotWriter : IAsyncDisposable
{
    long LengthBytes { get; }

    /// <summary>
    /// Appends bytes to the snapshot, and may flush them. The buffer must not change until the call completes. After a
    /// failure, dispose the writer: earlier bytes may be lost even if later calls succeed.
    /// </summary>
    ValueTask WriteAsync(ReadOnlyMemory<byte> bytes);

    /// <summary>Makes the whole snapshot durable.</summary>
    ValueTask<SnapshotFile> FinishAsync();
}

/// <summary>Reads one snapshot's content.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ISnapshotReader : IAsyncDisposable
{
    SnapshotFile File { get; }

    ValueTask<int> ReadAsync(long offset, Memory<byte> buffer);
}
