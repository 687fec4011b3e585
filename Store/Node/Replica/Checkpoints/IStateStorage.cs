using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Keeps the states of a node's replicas durable. A state is stored by a checkpoint, which ends in a snapshot file. The
/// node's log then records that file, and only from then on may it drop the entries that the file covers. Thread-safe.
/// </summary>
internal interface IStateStorage
{
    /// <summary>Counts the rows and views of these states.</summary>
    RowOwners Owners { get; }

    /// <summary>Null unless the node keeps its rows on disk.</summary>
    EngineAccess? Engine { get; }

    /// <summary>Whether a group's rows stay in memory, so that a snapshot that arrives needs room for all.</summary>
    bool KeepsInMemory(GroupId group);

    /// <summary>Makes a state without rows or sessions.</summary>
    GroupState Create(GroupDescriptor descriptor, StoreLimits limits);

    /// <summary>
    /// Opens the state that a replica's recorded snapshot stands for, or a later one whose entry is in its log. A state
    /// of another engine is converted first.
    /// </summary>
    /// <exception cref="CorruptionException">The stored state is not what was written.</exception>
    Task<GroupState> OpenAsync(IReplicaStorage storage, SnapshotFile file, StoreLimits limits);

    /// <summary>Captures a state for a checkpoint. Call it within the replica's turn.</summary>
    ICheckpoint BeginCheckpoint(IReplicaStorage storage, GroupState state);

    /// <summary>
    /// Chooses what to send to a follower; null if a checkpoint must be taken first. Call it within the replica's turn.
    /// </summary>
    /// <param name="onlyCheckpoint">Whether the follower must get the later entries from the log.</param>
    IStateTransfer? BeginTransfer(IReplicaStorage storage, GroupState state, bool onlyCheckpoint);

    /// <summary>Begins rows that will replace those of a replica's state.</summary>
    IRowsBuilder BeginRows(IReplicaStorage storage, long expectedBytes, FeatureLevel level);

    /// <summary>Prepares for the snapshot that begins with a chunk.</summary>
    IStateInstallation BeginInstallation(IReplicaStorage storage, SnapshotChunk first, StoreLimits limits);

    /// <summary>Deletes the states of a group's replicas up to an id, once their removal is durable.</summary>
    void Delete(GroupId group, ReplicaId replica);

    /// <summary>Starts the work that is due. Call it only while the node's log works. One caller at a time.</summary>
    void Tick(TimeSpan now);

    /// <summary>Closes the engine. From the call on, its states can be neither read nor stored.</summary>
    Task CloseAsync();
}

/// <summary>A state on its way to the disk. Dispose it within the replica's turn, when the writing has ended.</summary>
internal interface ICheckpoint : IDisposable
{
    /// <summary>
    /// Whether the writing changes the stored state before the log records it. The replica's own log must then be
    /// durable up to the state's last entry first.
    /// </summary>
    bool WritesInPlace { get; }

    /// <summary>Stores the state, and returns the file for the log to record.</summary>
    /// <exception cref="DiskException">The state could not be stored. The earlier checkpoint stays valid.</exception>
    Task<SnapshotFile> WriteAsync();
}

/// <summary>A state in <see cref="SnapshotFormat"/>, for a follower. Calls must not overlap.</summary>
internal interface IStateTransfer : IAsyncDisposable
{
    EntryId Last { get; }

    /// <summary>The length of the content; may be 0 until the first read has ended.</summary>
    long LengthBytes { get; }

    /// <summary>The CRC-32C of the content; known once its end has been read, or earlier.</summary>
    uint Checksum { get; }

    Task<ReadOnlyMemory<byte>> ReadAsync(long offset, int mostBytes);
}

/// <summary>
/// A leader's state that arrives in <see cref="SnapshotFormat"/>. Calls must not overlap. Disposing discards the state
/// unless it was adopted.
/// </summary>
internal interface IStateInstallation : IAsyncDisposable
{
    /// <exception cref="InvalidDataException">The content is malformed.</exception>
    Task AddAsync(ReadOnlyMemory<byte> part);

    /// <summary>The state, once all parts were added.</summary>
    /// <exception cref="InvalidDataException">The content is cut short.</exception>
    GroupState Complete();

    /// <summary>Makes the complete state durable, in a file that the log's next write can record.</summary>
    /// <exception cref="InvalidDataException">The content is not what the leader announced.</exception>
    Task FinishAsync(uint checksum);

    /// <summary>Makes the caller the owner of the state.</summary>
    void Adopt();
}
