using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>Keeps all rows in memory. A checkpoint writes the whole state into its snapshot file.</summary>
/// <param name="memory">Hears how large the states are that are being opened.</param>
internal sealed class FileStates(IMemoryGuard memory, FaultPoints faults) : IStateStorage
{
    public RowOwners Owners { get; } = new();

    public EngineAccess? Engine => null;

    public bool KeepsInMemory(GroupId group) => true;

    public GroupState Create(GroupDescriptor descriptor, StoreLimits limits) =>
        new(descriptor, limits, new MemoryRows(Owners)) { Faults = faults };

    public Task<GroupState> OpenAsync(IReplicaStorage storage, SnapshotFile file, StoreLimits limits) =>
        CheckpointFile.Is(file)
            ? Task.FromException<GroupState>(EngineDamage.Found($"the folder '{DiskEngine.Folder}' is missing"))
            : SnapshotFiles.LoadAsync(storage, file, limits, faults, memory, Owners);

    public ICheckpoint BeginCheckpoint(IReplicaStorage storage, GroupState state) =>
        new Checkpoint(storage, state.Lend());

    public IStateTransfer? BeginTransfer(IReplicaStorage storage, GroupState state, bool onlyCheckpoint) =>
        storage.Snapshot is { } file ? new FileTransfer(storage, file) : null;

    public IRowsBuilder BeginRows(IReplicaStorage storage, long expectedBytes, FeatureLevel level) =>
        new MemoryRowsBuilder(Owners);

    public IStateInstallation BeginInstallation(IReplicaStorage storage, SnapshotChunk first, StoreLimits limits) =>
        new FileInstallation(storage, first, limits, new MemoryRows(Owners), faults);

    /// <remarks>The node's storage deletes the snapshot files itself.</remarks>
    public void Delete(GroupId group, ReplicaId replica)
    {
    }

    public void Tick(TimeSpan now)
    {
    }

    public Task CloseAsync() => Task.CompletedTask;

    private sealed class Checkpoint(IReplicaStorage storage, GroupStateSnapshot loan) : ICheckpoint
    {
        public bool WritesInPlace => false;

        public Task<SnapshotFile> WriteAsync() => SnapshotFiles.WriteAsync(storage, loan, loan.LastApplied);

        public void Dispose() => loan.Dispose();
    }
}
