using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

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
        _saving = _rows.BeginSaving(() => access.Spaces.Create(storage, isForInstallation: false), state.Level);
        IsDurable = !access.Faults.Has(FaultPoint.RowsNotFlushed);
    }

    public bool WritesInPlace => true;

    /// <summary>False only as a deliberate bug.</summary>
    public bool IsDurable { get; set; }

    public async Task<SnapshotFile> WriteAsync() => (await _saving.Lease.WriteAsync(async () =>
    {
        await _saving.WriteAsync(() => CheckpointHeader.Encode(_header, _saving.Totals), IsDurable);
        return await CheckpointFile.WriteAsync(_storage, _header.LastApplied, _saving.Lease.Space.Id);
    }))!;

    public void Dispose()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true)) _rows.EndSaving(_saving);
    }
}
