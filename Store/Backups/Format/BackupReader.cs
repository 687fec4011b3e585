using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using ZstdSharp;

namespace Orleans.Raft.Backups;

/// <summary>Reads a backup file once, from its start, and checks all that it reads.</summary>
internal sealed class BackupReader(ReadAhead source, CancellationToken token) : IDisposable
{
    private readonly IBackupBytes _file = source.File;
    private readonly Decompressor _decompressor = new();
    private byte[] _buffer = [];
    private BackupRow[] _page = new BackupRow[256];
    private BackupRow _lastRow;
    private long _position;
    private uint _checksum;
    private Memory<byte> _unread;

    public long Position => _position;

    /// <exception cref="BackupException">The file is not a backup, is damaged, or has an unknown version.</exception>
    public async Task<BackupHead> ReadHeadAsync()
    {
        if (_file.Length < BackupFormat.Magic.Length
            || !(await ReadAsync(BackupFormat.Magic.Length)).Span.SequenceEqual(BackupFormat.Magic))
            throw new BackupException("BadBackup", $"'{_file.Name}' is not a backup; name a file that `backup` wrote");
        uint version = await ReadNumberAsync();
        if (version is < BackupFormat.FirstVersion or > BackupFormat.LogVersion)
            throw new BackupException(
                "BadBackup", $"'{_file.Name}' has format {version}, and this program reads formats "
                + $"up to {BackupFormat.LogVersion}; use the program that wrote it");
        try
        {
            BackupHead head = BackupHead.Decode((await ReadBlockAsync()).Span);
            return head.FormatVersion == version ? head : throw Damaged("its header does not fit its format");
        }
        catch (JsonException failure)
        {
            throw Damaged(failure.Message);
        }
    }

    /// <summary>Reads the rows of the next block; none at the end. The page's array is reused for the next block, but
    /// the keys and values stay valid.
    /// </summary>
    /// <exception cref="BackupException">The file is damaged or cut short.</exception>
    public async ValueTask<ArraySegment<BackupRow>> ReadPageAsync(BackupHead head)
    {
        token.ThrowIfCancellationRequested();
        if (await ReadBlockAsync() is { IsEmpty: false } block) return ReadRows(block, head);
        return _position == _file.Length ? ArraySegment<BackupRow>.Empty : throw Damaged("bytes follow its end");
    }

    public void Dispose() => _decompressor.Dispose();

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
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

    private async ValueTask<ReadOnlyMemory<byte>> ReadBlockAsync()
    {
        uint packedBytes = await ReadNumberAsync(), bytes = await ReadNumberAsync();
        if (Math.Max(packedBytes, bytes) > BackupFormat.MaxBlockBytes) throw Damaged("a block is too long");
        Memory<byte> packed = await ReadAsync((int)packedBytes);
        byte[] checksum = new byte[BackupFormat.ChecksumBytes];
        await FillAsync(checksum);
        if (BinaryPrimitives.ReadUInt32LittleEndian(checksum) != _checksum) throw Damaged("a checksum is wrong");
        byte[] content = GC.AllocateUninitializedArray<byte>((int)bytes);
        try
        {
            int unpacked = _decompressor.Unwrap(packed.Span, content.AsSpan());
            return unpacked == bytes ? content : throw Damaged("a block is shorter than its declared length");
        }
        catch (ZstdException failure)
        {
            throw Damaged(failure.Message);
        }
    }

    private async ValueTask<uint> ReadNumberAsync() =>
        BinaryPrimitives.ReadUInt32LittleEndian((await ReadAsync(sizeof(uint))).Span);

    /// <summary>Reads bytes that the checksum covers. They are valid until the next call.</summary>
    private async ValueTask<Memory<byte>> ReadAsync(int count)
    {
        if (count > _file.Length - _position) throw Damaged("it is cut short");
        if (_buffer.Length < count) _buffer = new byte[count];
        Memory<byte> bytes = _buffer.AsMemory(0, count);
        await FillAsync(bytes);
        _checksum = Crc32C.Append(_checksum, bytes.Span);
        return bytes;
    }

    private async ValueTask FillAsync(Memory<byte> target)
    {
        while (!target.IsEmpty)
        {
            if (_unread.IsEmpty && (_unread = await source.NextAsync(target.Length)).IsEmpty) throw Damaged("it is cut short");
            int count = Math.Min(target.Length, _unread.Length);
            _unread[..count].CopyTo(target);
            (target, _unread, _position) = (target[count..], _unread[count..], _position + count);
        }
    }

    private BackupException Damaged(string why) =>
        BackupException.Damaged($"'{_file.Name}' is damaged at or before byte {_position}: {why}");
}
