using Orleans.Raft.Core;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>
/// Writes one snapshot as fixed-size rows, retrying while the database is unreachable. If the database is full, only
/// this snapshot fails.
/// </summary>
internal sealed class DatabaseSnapshotWriter(
    SnapshotTable table, SlotSession session, ReplicaStorage replica, EntryId last, SnapshotKey key) : ISnapshotWriter
{
    private readonly int _chunkBytes = session.Options.SnapshotChunkBytes;
    private byte[] _chunk = [];
    private int _filled;
    private int _chunks;
    private uint _checksum;
    private bool _ended;

    public long LengthBytes { get; private set; }

    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        ThrowIfUseless();
        while (!bytes.IsEmpty)
        {
            if (_filled == _chunk.Length) MakeRoom(bytes.Length);
            ReadOnlyMemory<byte> part = bytes[..Math.Min(bytes.Length, _chunk.Length - _filled)];
            part.CopyTo(_chunk.AsMemory(_filled));
            _checksum = Crc32C.Append(_checksum, part.Span);
            _filled += part.Length;
            LengthBytes += part.Length;
            bytes = bytes[part.Length..];
            if (_filled == _chunkBytes) await WriteChunkAsync();
        }
    }

    public async ValueTask<SnapshotFile> FinishAsync()
    {
        ThrowIfUseless();
        if (_filled > 0) await WriteChunkAsync();
        replica.ThrowIfNotCurrent(); // The replica may have been reopened meanwhile.
        var file = new SnapshotFile(replica.Group, replica.Replica, last, LengthBytes, _checksum);
        _ended = true;
        if (!table.TryFinish(new StoredSnapshot(file, key, _chunkBytes))) await table.RemoveAsync(key);
        return file;
    }

    public async ValueTask DisposeAsync()
    {
        if (_ended) return;
        _ended = true;
        if (_chunks > 0) await table.RemoveAsync(key);
    }

    private async ValueTask WriteChunkAsync()
    {
        SnapshotChunkRow row = session.Checksum.Seal(key, _chunks++, _chunk.AsMemory(0, _filled));
        try
        {
            await session.UntilDoneAsync(database => database.WriteChunkAsync(session.Incarnation, row),
                gaveUp: DatabaseFailure.Full);
        }
        catch (DatabaseException full) when (full.Failure == DatabaseFailure.Full)
        {
            throw new DiskException(DiskFailure.Full, session.Database.Description, full.Message, full);
        }
        _filled = 0;
    }

    /// <summary>Grows the buffer on demand, so that a small snapshot does not allocate a large buffer.</summary>
    private void MakeRoom(int bytes) =>
        Array.Resize(ref _chunk, (int)Math.Min(_chunkBytes, Math.Max(_chunk.Length * 2L, _filled + (long)bytes)));

    private void ThrowIfUseless()
    {
        ObjectDisposedException.ThrowIf(_ended, this);
        replica.ThrowIfNotCurrent();
        session.ThrowIfEnded();
    }
}
