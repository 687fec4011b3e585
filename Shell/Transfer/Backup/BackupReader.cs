using System.Buffers.Binary;
using System.Text.Json;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using ZstdSharp;

namespace Orleans.Raft.Shell;

/// <summary>Reads a backup file once, from its start, and checks all that it reads.</summary>
/// <param name="name">The file's name in messages.</param>
internal sealed class BackupReader(FileStream file, string name) : IDisposable
{
    public const string ErrorCode = "BadBackup";

    private readonly Decompressor _decompressor = new();
    private byte[] _buffer = [];
    private BackupRow[] _page = new BackupRow[256];
    private BackupRow _lastRow;
    private long _position;
    private uint _checksum;

    /// <exception cref="ShellException">The file is not a backup, is damaged, or has an unknown version.</exception>
    public BackupHead ReadHead()
    {
        if (file.Length < BackupFormat.Magic.Length
            || !Read(BackupFormat.Magic.Length).SequenceEqual(BackupFormat.Magic))
            throw new ShellException(ErrorCode, $"'{name}' is not a backup; name a file that `backup` wrote");
        uint version = ReadNumber();
        if (version != BackupFormat.Version)
            throw new ShellException(ErrorCode, $"'{name}' has format {version}, and this program reads format "
                + $"{BackupFormat.Version}; use the program that wrote it");
        try
        {
            return BackupHead.Decode(ReadBlock().Span);
        }
        catch (JsonException failure)
        {
            throw Damaged(failure.Message);
        }
    }

    /// <summary>Reads the rows after the header, one page per block. The page's array is reused for the next block, but
    /// the keys and values stay valid.
    /// </summary>
    /// <exception cref="ShellException">The file is damaged or cut short.</exception>
    public IEnumerable<ArraySegment<BackupRow>> ReadPages(BackupHead head, CancellationToken cancellationToken)
    {
        while (ReadBlock() is { IsEmpty: false } block)
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return ReadRows(block, head);
        }
        if (_position != file.Length) throw Damaged("bytes follow its end");
    }

    public void Dispose() => _decompressor.Dispose();

    private ArraySegment<BackupRow> ReadRows(ReadOnlyMemory<byte> block, BackupHead head)
    {
        int count = 0;
        for (; !block.IsEmpty; count++)
        {
            BackupRow row = TakeRow(ref block);
            if (row.CompareKeys(count == 0 ? _lastRow : _page[count - 1]) <= 0)
                throw Damaged("its rows are out of order");
            if (row.Version > head.HighestVersion || (row.IsDeletion && head.Since is null))
                throw Damaged("a row has an impossible version");
            if (count == _page.Length) Array.Resize(ref _page, 2 * count);
            _page[count] = row;
        }
        _lastRow = _page[count - 1];
        // Clear leftover rows, which would keep the buffers of earlier blocks alive.
        _page.AsSpan(count).Clear();
        return new ArraySegment<BackupRow>(_page, 0, count);
    }

    private BackupRow TakeRow(ref ReadOnlyMemory<byte> block)
    {
        try
        {
            return BackupRow.Take(ref block);
        }
        catch (InvalidDataException failure)
        {
            throw Damaged(failure.Message);
        }
    }

    private ReadOnlyMemory<byte> ReadBlock()
    {
        uint packedBytes = ReadNumber(), bytes = ReadNumber();
        if (Math.Max(packedBytes, bytes) > BackupFormat.MaxBlockBytes) throw Damaged("a block is too long");
        ReadOnlySpan<byte> packed = Read((int)packedBytes);
        Span<byte> checksum = stackalloc byte[BackupFormat.ChecksumBytes];
        Fill(checksum);
        if (BinaryPrimitives.ReadUInt32LittleEndian(checksum) != _checksum) throw Damaged("a checksum is wrong");
        byte[] content = GC.AllocateUninitializedArray<byte>((int)bytes);
        try
        {
            int unpacked = _decompressor.Unwrap(packed, content.AsSpan());
            return unpacked == bytes ? content : throw Damaged("a block is shorter than its declared length");
        }
        catch (ZstdException failure)
        {
            throw Damaged(failure.Message);
        }
    }

    private uint ReadNumber() => BinaryPrimitives.ReadUInt32LittleEndian(Read(sizeof(uint)));

    /// <summary>Reads bytes that the checksum covers. They are valid until the next call.</summary>
    private Span<byte> Read(int count)
    {
        if (_buffer.Length < count) _buffer = new byte[count];
        Span<byte> bytes = _buffer.AsSpan(0, count);
        Fill(bytes);
        _checksum = Crc32C.Append(_checksum, bytes);
        return bytes;
    }

    private void Fill(Span<byte> target)
    {
        while (!target.IsEmpty)
        {
            int read = RandomAccess.Read(file.SafeFileHandle, target, _position);
            if (read == 0) throw Damaged("it is cut short");
            _position += read;
            target = target[read..];
        }
    }

    private ShellException Damaged(string why) =>
        new(ErrorCode, $"'{name}' is damaged at or before byte {_position}: {why}; use another copy or another backup");
}
