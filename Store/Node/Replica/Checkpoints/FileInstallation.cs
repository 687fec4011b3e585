using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>Writes a leader's snapshot to a file, and decodes it into memory as it comes.</summary>
internal sealed class FileInstallation(
    IReplicaStorage storage, SnapshotChunk first, StoreLimits limits, IRows rows, FaultPoints faults)
    : IStateInstallation
{
    private readonly EntryId _last = first.Snapshot;
    private readonly GroupStateDecoder _decoder = new(limits, rows) { Faults = faults };
    private ISnapshotWriter? _writer;
    private bool _isAdopted;

    public async Task AddAsync(ReadOnlyMemory<byte> part)
    {
        _writer ??= await storage.CreateSnapshotAsync(_last);
        await _writer.WriteAsync(part);
        _decoder.Add(part.Span);
    }

    public GroupState Complete() => _decoder.Complete();

    public async Task FinishAsync(uint checksum)
    {
        SnapshotFile file = await _writer!.FinishAsync();
        bool isWhole = file.Checksum == checksum || faults.Has(FaultPoint.ReceivedSnapshotUnchecked);
        if (!isWhole || Complete().LastApplied != _last)
            throw new InvalidDataException($"the snapshot {_last} arrived damaged");
    }

    public void Adopt() => _isAdopted = true;

    public ValueTask DisposeAsync()
    {
        if (!_isAdopted) rows.Dispose();
        return Interlocked.Exchange(ref _writer, null)?.DisposeAsync() ?? default;
    }
}
