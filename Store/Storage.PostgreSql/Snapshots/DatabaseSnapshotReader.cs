namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>
/// Reads a snapshot's content from its rows, and verifies the checksum of each row. If the caller reads the whole
/// snapshot sequentially, the checksum of the entire content is verified too.
/// </summary>
internal sealed class DatabaseSnapshotReader(SlotSession session, StoredSnapshot stored, Action released)
    : ISnapshotReader
{
    private readonly ContentCheck _check = new(stored.File);
    private SnapshotChunkRow? _chunk;
    private bool _disposed;

    public SnapshotFile File => stored.File;

    /// <inheritdoc/>
    /// <exception cref="CorruptionException">
    /// A row is damaged or missing, or the content was read from start to end and its checksum is wrong.
    /// </exception>
    public async ValueTask<int> ReadAsync(long offset, Memory<byte> buffer)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        session.ThrowIfEnded();
        int wanted = (int)Math.Min(buffer.Length, Math.Max(0, File.LengthBytes - offset));
        for (int read = 0; read < wanted;)
        {
            int number = checked((int)((offset + read) / stored.ChunkBytes));
            ReadOnlyMemory<byte> chunk = await ChunkAsync(number);
            int start = (int)((offset + read) % stored.ChunkBytes);
            int length = Math.Min(wanted - read, chunk.Length - start);
            chunk.Slice(start, length).CopyTo(buffer[read..]);
            read += length;
        }
        if (!_check.Accepts(offset, buffer.Span[..wanted]))
        {
            throw SlotCorruption.Found(session.Database.Description, "snapshot_chunk", $"{stored.Key}",
                "the checksum of the whole content is wrong");
        }
        return wanted;
    }

    public ValueTask DisposeAsync()
    {
        if (_disposed) return ValueTask.CompletedTask;
        _disposed = true;
        released();
        return ValueTask.CompletedTask;
    }

    private async ValueTask<ReadOnlyMemory<byte>> ChunkAsync(int number)
    {
        if (_chunk?.Number == number) return _chunk.Data;
        SnapshotChunkRow? chunk =
            await session.UntilAnsweredAsync(database => database.ReadChunkAsync(stored.Key, number));
        long expected = Math.Min(stored.ChunkBytes, File.LengthBytes - ((long)number * stored.ChunkBytes));
        if (chunk is null) throw Damaged(number, "it is missing");
        if (chunk.Data.Length != expected)
            throw Damaged(number, $"it has {chunk.Data.Length} bytes instead of {expected}");
        if (!session.Checksum.IsRight(chunk)) throw Damaged(number, "its checksum is wrong");
        _chunk = chunk;
        return chunk.Data;
    }

    private CorruptionException Damaged(int number, string what) => SlotCorruption.Found(
        session.Database.Description, "snapshot_chunk", $"{stored.Key}, number={number}", what);
}
