using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Encodes a state on disk for a follower, without a file. The length follows from the rows' totals, and the checksum
/// comes with the last chunk, so the rows are read once.
/// </summary>
internal sealed class ViewTransfer : IStateTransfer
{
    /// <summary>How much one piece of work reads, so that other work on the engine gets its turn.</summary>
    private const int SliceBytes = 1 << 20;

    private readonly GroupStateSnapshot _snapshot;
    private readonly GroupStateSnapshot _header;
    private readonly long _rowsBytes;
    private readonly IRowsOnDisk _disk;
    private GroupStateEncoder _encoder;
    private long _lengthBytes;

    // How much the encoder has written, and the checksum of that.
    private long _position;
    private uint _checksumSoFar;

    /// <param name="state">Is sent as it is now.</param>
    public ViewTransfer(GroupState state, IRowsOnDisk disk)
    {
        (_snapshot, _header, _disk) = (state.Snapshot(), state.Header(), disk);
        _rowsBytes = state.KeyValueBytes + (state.KeyCount * SnapshotFormat.For(state.Level).RowBytes)
            + (state.Rows.CountDeadlines() * SnapshotFormat.DeadlineBytes);
        _encoder = new GroupStateEncoder(_snapshot);
    }

    public EntryId Last => _snapshot.LastApplied;

    public long LengthBytes => Volatile.Read(ref _lengthBytes);

    public uint Checksum { get; private set; }

    public async Task<ReadOnlyMemory<byte>> ReadAsync(long offset, int mostBytes)
    {
        if (LengthBytes == 0) Volatile.Write(ref _lengthBytes, _rowsBytes + await _disk.RunAsync(MeasureHeader));
        if (offset < _position)
        {
            _encoder.Dispose();
            (_encoder, _position, _checksumSoFar) = (new GroupStateEncoder(_snapshot), 0, 0);
        }
        await SkipToAsync(offset);
        return await _disk.RunAsync(() => Read((int)Math.Min(mostBytes, LengthBytes - offset)));
    }

    public ValueTask DisposeAsync()
    {
        _encoder.Dispose();
        _snapshot.Dispose();
        return default;
    }

    private long MeasureHeader()
    {
        using var encoder = new GroupStateEncoder(_header);
        Span<byte> piece = stackalloc byte[4096];
        long bytes = 0;
        for (int filled = encoder.Fill(piece); filled > 0; filled = encoder.Fill(piece)) bytes += filled;
        return bytes;
    }

    private byte[] Read(int bytes)
    {
        byte[] data = GC.AllocateUninitializedArray<byte>(bytes);
        bool isLast = _position + bytes == LengthBytes;
        if (_encoder.Fill(data) != bytes || (isLast && _encoder.Fill(stackalloc byte[1]) > 0))
            throw new InvalidDataException($"the rows at {Last} do not have the size that their totals say");
        _position += bytes;
        _checksumSoFar = Crc32C.Append(_checksumSoFar, data);
        if (isLast) Checksum = _checksumSoFar;
        return data;
    }

    /// <summary>Reads up to an offset or the end.</summary>
    private async Task SkipToAsync(long offset)
    {
        for (int read = 1; _position < offset && read > 0; _position += read)
        {
            int most = (int)Math.Min(SliceBytes, offset - _position);
            read = await _disk.RunAsync(() => _encoder.AddToChecksum(ref _checksumSoFar, most));
        }
    }
}
