using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Encodes a state on disk for a follower, without a file. The first chunk must name the length and checksum of the
/// whole content, so the state is read twice.
/// </summary>
/// <param name="snapshot">Belongs to the transfer.</param>
internal sealed class ViewTransfer(GroupStateSnapshot snapshot, IRowsOnDisk disk) : IStateTransfer
{
    /// <summary>How much one piece of work reads, so that other work on the engine gets its turn.</summary>
    private const int SliceBytes = 1 << 20;

    private GroupStateEncoder _encoder = new(snapshot);
    private long _position;
    private long _lengthBytes;

    public EntryId Last => snapshot.LastApplied;

    public long LengthBytes => Volatile.Read(ref _lengthBytes);

    public uint Checksum { get; private set; }

    public async Task<ReadOnlyMemory<byte>> ReadAsync(long offset, int mostBytes)
    {
        if (LengthBytes == 0)
        {
            Checksum = await SkipToAsync(long.MaxValue);
            Volatile.Write(ref _lengthBytes, _position);
        }
        if (offset < _position)
        {
            _encoder.Dispose();
            (_encoder, _position) = (new GroupStateEncoder(snapshot), 0);
        }
        await SkipToAsync(offset);

        byte[] data = new byte[(int)Math.Min(mostBytes, LengthBytes - offset)];
        int filled = await disk.RunAsync(() => _encoder.Fill(data));
        _position += filled;
        return data.AsMemory(0, filled);
    }

    public ValueTask DisposeAsync()
    {
        _encoder.Dispose();
        snapshot.Dispose();
        return default;
    }

    /// <summary>Reads up to an offset or the end, and returns the checksum of what it has read.</summary>
    private async Task<uint> SkipToAsync(long offset)
    {
        uint checksum = 0;
        for (int read = 1; _position < offset && read > 0; _position += read)
        {
            int most = (int)Math.Min(SliceBytes, offset - _position);
            read = await disk.RunAsync(() => _encoder.AddToChecksum(ref checksum, most));
        }
        return checksum;
    }
}
