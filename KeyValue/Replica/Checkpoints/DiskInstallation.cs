using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Writes a state in <see cref="SnapshotFormat"/> into a new space as it arrives, with little memory. The replica's
/// present rows stay untouched until the log has recorded the new ones.
/// </summary>
internal sealed class DiskInstallation : IStateInstallation
{
    /// <summary>About the most memory that an installation takes.</summary>
    public const int MemoryBytes = 3 * BatchBytes;

    private const int BatchBytes = 2 << 20;

    private readonly EngineAccess _access;
    private readonly IReplicaStorage _storage;
    private readonly (EntryId Last, uint Checksum) _expected;
    private readonly SpaceLease _lease;
    private readonly DiskRows _rows;
    private readonly GroupStateDecoder _decoder;
    private uint _checksum;
    private bool _isAdopted;

    public DiskInstallation(
        EngineAccess access, IReplicaStorage storage, EntryId last, uint checksum, StoreLimits limits)
    {
        (_access, _storage, _expected) = (access, storage, (last, checksum));
        _lease = access.Spaces.Create(storage, isForInstallation: true);
        _rows = DiskRows.In(access, _lease);
        _decoder = new GroupStateDecoder(limits, _rows) { Faults = access.Faults };
    }

    /// <summary>The file for the log to record; null until the installation is finished.</summary>
    public SnapshotFile? File { get; private set; }

    public async Task AddAsync(ReadOnlyMemory<byte> part)
    {
        _checksum = Crc32C.Append(_checksum, part.Span);
        _decoder.Add(part.Span);
        if (_rows.UnsavedBytes < BatchBytes) return;

        RowSaving saving = _rows.BeginSaving(() => _lease);
        try
        {
            await _lease.WriteAsync(async () =>
            {
                await saving.WriteAsync(header: null, areNew: true);
                return null;
            });
        }
        finally
        {
            _rows.EndSaving(saving);
        }
    }

    public GroupState Complete() => _decoder.Complete();

    public async Task FinishAsync()
    {
        bool isWhole = _checksum == _expected.Checksum || _access.Faults.Has(FaultPoint.ReceivedSnapshotUnchecked);
        if (!isWhole || Complete().LastApplied != _expected.Last)
            throw new InvalidDataException($"the snapshot {_expected.Last} arrived damaged");

        // An earlier installation of the same snapshot may still be writing its file, and the last file counts.
        await _access.Spaces.WaitForWorkAsync(_storage.Group);
        using var checkpoint = new DiskCheckpoint(_access, _storage, Complete()) { AreRowsNew = true };
        File = await checkpoint.WriteAsync();
    }

    public void Adopt() => (_isAdopted, _lease.IsForInstallation) = (true, false);

    public ValueTask DisposeAsync()
    {
        if (!_isAdopted) _rows.Dispose();
        return default;
    }
}
