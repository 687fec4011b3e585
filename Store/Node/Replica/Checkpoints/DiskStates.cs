using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// The states of a node that has an engine. A replica's recorded file tells where its rows are. If that is not where
/// they belong, opening converts them and records a new file, so a crash leaves each replica wholly on one side.
/// </summary>
/// <param name="files">Keeps the states whose rows belong in memory.</param>
/// <param name="target">Where the rows belong. Those of the meta group are few, and always stay in memory.</param>
internal sealed class DiskStates(FileStates files, EngineKeeper keeper, StoreEngine target) : IStateStorage
{
    private readonly EngineAccess _access = keeper.Access;
    private Task _lastConversion = Task.CompletedTask;

    public RowOwners Owners => files.Owners;

    public EngineAccess? Engine => target == StoreEngine.Disk ? _access : null;

    public bool KeepsInMemory(GroupId group) => target == StoreEngine.Memory || group == GroupId.Meta;

    public GroupState Create(GroupDescriptor descriptor, StoreLimits limits) => KeepsInMemory(descriptor.Group)
        ? files.Create(descriptor, limits)
        : new GroupState(descriptor, limits, new DiskRows(_access)) { Faults = _access.Faults };

    public async Task<GroupState> OpenAsync(IReplicaStorage storage, SnapshotFile file, StoreLimits limits)
    {
        bool inMemory = KeepsInMemory(storage.Group);
        if (inMemory == CheckpointFile.Is(file)) file = await ConvertAsync(storage, file, limits);
        if (!inMemory) return await OpenOnDiskAsync(storage, file, limits);
        await _access.Spaces.TakeOverAsync(storage, file, recorded: null);
        return await files.OpenAsync(storage, file, limits);
    }

    public ICheckpoint BeginCheckpoint(IReplicaStorage storage, GroupState state) => state.Rows is DiskRows
        ? new DiskCheckpoint(_access, storage, state)
        : files.BeginCheckpoint(storage, state);

    public IStateTransfer? BeginTransfer(IReplicaStorage storage, GroupState state, bool onlyCheckpoint) =>
        state.Rows is not DiskRows disk ? files.BeginTransfer(storage, state, onlyCheckpoint)
        : onlyCheckpoint ? BeginCheckpointTransfer(storage, disk, state.Limits)
        : state.LastApplied.Index > LogIndex.Zero ? new ReadAheadTransfer(new ViewTransfer(state, disk))
        : null;

    public IRowsBuilder BeginRows(IReplicaStorage storage, long expectedBytes, FeatureLevel level)
    {
        if (KeepsInMemory(storage.Group)) return files.BeginRows(storage, expectedBytes, level);
        SpaceLease lease = _access.Spaces.Create(storage, isForInstallation: false);
        return new DiskRowsBuilder(_access, lease, expectedBytes, () => level);
    }

    public IStateInstallation BeginInstallation(IReplicaStorage storage, SnapshotChunk first, StoreLimits limits) =>
        KeepsInMemory(storage.Group)
            ? files.BeginInstallation(storage, first, limits)
            : new WriteBehindInstallation(new DiskInstallation(_access, storage, first.Snapshot, first.TotalBytes, limits), first.TotalBytes);

    public void Delete(GroupId group, ReplicaId replica) => _ = _access.Spaces.RetireAsync(group, replica);

    public void Tick(TimeSpan now) => keeper.Tick(now);

    public Task CloseAsync() => keeper.CloseAsync();

    /// <remarks>Reads the checkpoint's header within the turn, which is rare enough.</remarks>
    private ReadAheadTransfer? BeginCheckpointTransfer(IReplicaStorage storage, DiskRows rows, StoreLimits limits)
    {
        if (storage.Snapshot is not { } file || rows.PinCheckpoint() is not { } source) return null;
        try
        {
            using GroupState saved = Read(source, file, limits);
            return new ReadAheadTransfer(new ViewTransfer(saved, rows));
        }
        finally
        {
            source.Release();
        }
    }

    private async Task<GroupState> OpenOnDiskAsync(IReplicaStorage storage, SnapshotFile file, StoreLimits limits)
    {
        ulong space = await CheckpointFile.ReadAsync(storage, file, _access.Faults);
        SpaceLease lease = await _access.Spaces.TakeOverAsync(storage, file, space)
            ?? throw EngineDamage.Found($"the rows of {file.Group} at {file.Last} are missing");
        var source = new RowSource(_access.Engine, lease);
        try
        {
            return await _access.Engine.RunAsync(() => Read(source, file, limits), isUrgent: true);
        }
        finally
        {
            source.Release();
        }
    }

    private GroupState Read(RowSource source, SnapshotFile file, StoreLimits limits)
    {
        var header = new ByteBuffer();
        source.Get(EngineFormat.HeaderKey(source.Space), header);
        if (header.Length == 0) throw EngineDamage.Found($"the checkpoint of {file.Group} at {file.Last} is missing");
        GroupState state = CheckpointHeader.Decode(header.Written, limits, _access.Faults, totals =>
        {
            long[] earliest = Array.ConvertAll(totals, family => family.Deadlines == 0 ? long.MaxValue : 0);
            SavedRows saved = new SavedRows(source, KeyClip.Whole, earliest, _access.Cache.NewOwner())
                .WithExactDeadlines().WithSummariesFound();
            return new DiskRows(_access, saved with { Source = source.Share() }, totals);
        });
        if (state.LastApplied.Index >= file.Last.Index) return state;
        state.Dispose();
        throw EngineDamage.Found(
            $"the rows of {file.Group} end at {state.LastApplied}, but the log was cut at {file.Last}");
    }

    /// <summary>Stores a state in the other engine, and returns the file that the log has recorded for it.</summary>
    private async Task<SnapshotFile> ConvertAsync(IReplicaStorage storage, SnapshotFile file, StoreLimits limits)
    {
        // One at a time, because each needs memory, and room on the disk for a second copy.
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Interlocked.Exchange(ref _lastConversion, ended.Task);
        try
        {
            return CheckpointFile.Is(file)
                ? await ConvertToMemoryAsync(storage, file, limits)
                : await ConvertToDiskAsync(storage, file, limits);
        }
        finally
        {
            ended.SetResult();
        }
    }

    private async Task<SnapshotFile> ConvertToMemoryAsync(
        IReplicaStorage storage, SnapshotFile file, StoreLimits limits)
    {
        using GroupState state = await OpenOnDiskAsync(storage, file, limits);
        using GroupStateSnapshot snapshot = state.Snapshot();
        SnapshotFile converted =
            await SnapshotFiles.WriteAsync(storage, snapshot, state.LastApplied, state.Rows.OnDisk);
        await storage.ReplaceSnapshotAsync(converted);
        return converted;
    }

    private async Task<SnapshotFile> ConvertToDiskAsync(IReplicaStorage storage, SnapshotFile file, StoreLimits limits)
    {
        await _access.Spaces.TakeOverAsync(storage, file, recorded: null);
        await using var installation = new DiskInstallation(_access, storage, file.Last, file.LengthBytes, limits);
        await SnapshotFiles.ReadAsync(storage, file, _access.Faults, (piece, _) => installation.AddAsync(piece));
        await installation.FinishAsync(file.Checksum);
        await storage.ReplaceSnapshotAsync(installation.File!);
        return installation.File!;
    }
}
