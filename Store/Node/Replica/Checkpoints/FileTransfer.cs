using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>Sends a snapshot file that holds a whole state.</summary>
internal sealed class FileTransfer(IReplicaStorage storage, SnapshotFile file) : IStateTransfer
{
    private ISnapshotReader? _reader;

    public EntryId Last => file.Last;

    public long LengthBytes => file.LengthBytes;

    public uint Checksum => file.Checksum;

    public async Task<ReadOnlyMemory<byte>> ReadAsync(long offset, int mostBytes)
    {
        _reader ??= await storage.OpenSnapshotAsync(file);
        byte[] data = new byte[(int)Math.Min(mostBytes, file.LengthBytes - offset)];
        return data.AsMemory(0, await _reader.ReadAsync(offset, data));
    }

    public ValueTask DisposeAsync() => Interlocked.Exchange(ref _reader, null)?.DisposeAsync() ?? default;
}
