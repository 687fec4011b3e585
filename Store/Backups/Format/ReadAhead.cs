using System.Runtime.ExceptionServices;

namespace Orleans.Raft.Backups;

/// <summary>
/// Reads a file from its start, with several requests under way. The files of a chain share a bounded memory. Each gets a part by its
/// length, which suits files whose keys interleave. A file that keeps its reader waiting borrows more, which suits the others.
/// </summary>
internal sealed class ReadAhead
{
    public const int MostPieceBytes = 2 << 20;

    private const int Unit = Encryption.SegmentBytes, LeastPieceBytes = 2 * Unit;
    private const int SharedBytes = 24 << 20, MostShareBytes = 8 << 20, SpareBytes = 16 << 20;

    private readonly Queue<(ArraySegment<byte> Bytes, Task<ExceptionDispatchInfo?> Failure)> _pieces = new();
    private readonly Spare _spare;
    private readonly long _shareBytes;
    private readonly CancellationToken _token;
    private long _requested, _taken, _borrowedBytes;
    private byte[]? _current, _free;

    private ReadAhead(IBackupBytes file, long shareBytes, Spare spare, CancellationToken token)
    {
        (File, _shareBytes, _spare, _token) = (file, shareBytes, spare, token);
        Request(shareBytes);
    }

    public IBackupBytes File { get; }

    /// <summary>Reads only what is asked for.</summary>
    public static ReadAhead None(IBackupBytes file, CancellationToken token) => new(file, 0, new Spare(), token);

    /// <summary>Begins to read all files. Calls for them must not overlap.</summary>
    public static ReadAhead[] Start(IBackupBytes[] files, CancellationToken token)
    {
        var spare = new Spare { Bytes = SpareBytes };
        double share = SharedBytes / (1.0 + files.Sum(file => file.Length));
        // In a very long chain, the smaller files get no part.
        long least = files.Length <= SharedBytes / LeastPieceBytes ? LeastPieceBytes : 0;
        return Array.ConvertAll(files, file =>
            new ReadAhead(file, Math.Clamp((long)(share * file.Length) / Unit * Unit, least, MostShareBytes), spare, token));
    }

    /// <summary>The next bytes, which are valid until the next call; none at the end.</summary>
    /// <param name="neededBytes">How many the caller is sure to read.</param>
    public async ValueTask<Memory<byte>> NextAsync(int neededBytes)
    {
        _free = _current;
        Request(neededBytes);
        if (!_pieces.TryDequeue(out (ArraySegment<byte> Bytes, Task<ExceptionDispatchInfo?> Failure) piece)) return default;
        // The first requests of every file keep the reader waiting.
        if (!piece.Failure.IsCompleted && _taken >= _shareBytes) Borrow(Math.Min(_spare.Bytes / 2, File.Length - _requested));
        (_current, _taken) = (piece.Bytes.Array, _taken + piece.Bytes.Count);
        Request(_shareBytes + _borrowedBytes);
        (await piece.Failure)?.Throw();
        if (_taken < File.Length) return piece.Bytes;
        Borrow(-_borrowedBytes);
        _current = _free = null;
        return piece.Bytes;
    }

    private void Borrow(long bytes) => (_borrowedBytes, _spare.Bytes) = (_borrowedBytes + bytes, _spare.Bytes - bytes);

    private void Request(long aheadBytes)
    {
        long pieceBytes = Math.Clamp((_shareBytes + _borrowedBytes) / 2 / Unit * Unit, LeastPieceBytes, MostPieceBytes);
        while (_requested < Math.Min(File.Length, _taken + aheadBytes))
        {
            int count = (int)Math.Min(File.Length - _requested, _requested == 0 ? Unit : pieceBytes);
            var bytes = new ArraySegment<byte>(_free?.Length >= count ? _free : new byte[count], 0, count);
            _pieces.Enqueue((bytes, TryReadAsync(_requested, bytes)));
            (_free, _requested) = (null, _requested + count);
        }
    }

    private async Task<ExceptionDispatchInfo?> TryReadAsync(long position, Memory<byte> target)
    {
        try
        {
            await File.ReadAsync(position, target, _token);
            return null;
        }
#pragma warning disable CA1031 // It is thrown when the reader comes to this piece.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return ExceptionDispatchInfo.Capture(failure);
        }
    }

    private sealed class Spare
    {
        public long Bytes { get; set; }
    }
}
