using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Writes a state in <see cref="SnapshotFormat"/> into a new space as it arrives, with little memory. The replica's
/// present rows stay untouched until the log has recorded the new ones.
/// </summary>
internal sealed class DiskInstallation : IStateInstallation
{
    /// <summary>About the most memory that an installation takes, with the chunks that wait for it.</summary>
    public const int MemoryBytes = 5 * SpaceFiller.BatchBytes;

    private readonly EngineAccess _access;
    private readonly IReplicaStorage _storage;
    private readonly EntryId _last;
    private readonly SpaceLease _lease;
    private readonly DiskRowsBuilder _builder;
    private readonly GroupStateDecoder _decoder;
    private IRows? _rows;
    private uint _checksum;
    private bool _isAdopted;

    public DiskInstallation(EngineAccess access, IReplicaStorage storage, EntryId last, long lengthBytes, StoreLimits limits)
    {
        (_access, _storage, _last) = (access, storage, last);
        _lease = access.Spaces.Create(storage, isForInstallation: true);
        _builder = new DiskRowsBuilder(access, _lease, lengthBytes, () => _decoder!.Level);
        _decoder = new GroupStateDecoder(limits) { Faults = access.Faults, TakeRow = _builder.Add };
    }

    /// <summary>The file for the log to record; null until the installation is finished.</summary>
    public SnapshotFile? File { get; private set; }

    public Task AddAsync(ReadOnlyMemory<byte> part) => _builder.RunAsync(() =>
    {
        _decoder.Add(part.Span);
        return _checksum = Crc32C.Append(_checksum, part.Span);
    });

    public GroupState Complete() => _decoder.Complete();

    public async Task FinishAsync(uint checksum)
    {
        bool isWhole = _checksum == checksum || _access.Faults.Has(FaultPoint.ReceivedSnapshotUnchecked);
        if (!isWhole || Complete().LastApplied != _last) throw new InvalidDataException($"the snapshot {_last} arrived damaged");
        _rows = await _builder.FinishAsync();
        Complete().ReplaceRows(_rows);

        // An earlier installation of the same snapshot may still be writing its file, and the last file counts.
        await _access.Spaces.WaitForWorkAsync(_storage.Group);
        using var checkpoint = new DiskCheckpoint(_access, _storage, Complete());
        if (_access.Faults.Has(FaultPoint.InstallationNotFlushed)) checkpoint.IsDurable = false;
        File = await checkpoint.WriteAsync();
    }

    public void Adopt() => (_isAdopted, _lease.IsForInstallation) = (true, false);

    public ValueTask DisposeAsync()
    {
        _builder.Dispose();
        if (!_isAdopted) _rows?.Dispose();
        return default;
    }
}
