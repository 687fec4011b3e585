namespace Orleans.Raft.Backups;

/// <summary>A file whose first bytes are downloaded only once.</summary>
internal sealed class CachedBytes(IBackupBytes stored, byte[] start) : IBackupBytes
{
    /// <summary>What opening a file reads, unless its head is very large.</summary>
    private const int HeadBytes = Encryption.HeaderBytes + Encryption.StoredSegmentBytes;

    public string Name => stored.Name;

    public long Length => stored.Length;

    /// <param name="mostBytes">A file of up to this length is cached as a whole.</param>
    public static async Task<IBackupBytes> LoadAsync(IBackupBytes stored, int mostBytes, CancellationToken token)
    {
        const int Piece = ReadAhead.MostPieceBytes;
        byte[] start = new byte[stored.Length <= Math.Max(mostBytes, HeadBytes) ? stored.Length : HeadBytes];
        await Requests.ForEachAsync(Enumerable.Range(0, (start.Length + Piece - 1) / Piece).Select(number => number * Piece),
            at => stored.ReadAsync(at, start.AsMemory(at, Math.Min(Piece, start.Length - at)), token));
        return new CachedBytes(stored, start);
    }

    public Task ReadAsync(long position, Memory<byte> target, CancellationToken token)
    {
        int cached = (int)Math.Clamp(start.Length - position, 0, target.Length);
        if (cached > 0) start.AsMemory((int)position, cached).CopyTo(target);
        return cached == target.Length ? Task.CompletedTask : stored.ReadAsync(position + cached, target[cached..], token);
    }
}
