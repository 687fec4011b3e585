using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Stores a state whose rows are on disk. One durable batch writes the changed rows and the header, and then a small
/// file names the space. After a crash between the two, the space is ahead of the recorded file, which is harmless.
/// </summary>
internal sealed class DiskCheckpoint : ICheckpoint
{
    private readonly IReplicaStorage _storage;
    private readonly DiskRows _rows;
    private readonly RowSaving _saving;
    private readonly GroupStateSnapshot _header;
    private bool _isDisposed;

    public DiskCheckpoint(EngineAccess access, IReplicaStorage storage, GroupState state)
    {
        (_storage, _rows, _header) = (storage, (DiskRows)state.Rows, state.Header());
        _saving = _rows.BeginSaving(() => access.Spaces.Create(storage, isForInstallation: false));
    }

    public bool WritesInPlace => true;

    /// <summary>Whether the changes are rows of a snapshot that arrives; see <see cref="RowSaving.WriteAsync"/>.
    /// </summary>
    public bool AreRowsNew { get; init; }

    public async Task<SnapshotFile> WriteAsync() => (await _saving.Lease.WriteAsync(async () =>
    {
        await _saving.WriteAsync(() => CheckpointHeader.Encode(_header, _saving.Totals), AreRowsNew);
        return await CheckpointFile.WriteAsync(_storage, _header.LastApplied, _saving.Lease.Space.Id);
    }))!;

    public void Dispose()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true)) _rows.EndSaving(_saving);
    }
}
