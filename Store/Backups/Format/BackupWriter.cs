using System.Buffers.Binary;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using ZstdSharp;

namespace Orleans.Raft.Backups;

/// <summary>Writes one backup in the <see cref="BackupFormat"/>.</summary>
/// <param name="key">Null to leave the file unencrypted.</param>
/// <param name="store">Takes the next bytes of the file.</param>
internal sealed class BackupWriter(BackupKey? key, Func<ReadOnlyMemory<byte>, ValueTask> store) : IDisposable
{
    private readonly Compressor _compressor = new(level: 1);
    private byte[] _block = [];
    private uint _checksum;

    /// <summary>The size of the keys and values so far.</summary>
    public long KeyValueBytes { get; private set; }

    /// <param name="progress">Gets the number of rows so far.</param>
    /// <returns>The number of rows and deletions.</returns>
    public async Task<long> WriteAsync(BackupHead head, IAsyncEnumerable<BackupRow> rows, Action<long>? progress = null)
    {
        Encryptor? encryptor = key is null ? null : new Encryptor(key, store);
        Func<ReadOnlyMemory<byte>, ValueTask> write = encryptor is null ? store : encryptor.WriteAsync;
        byte[] preamble = [.. BackupFormat.Magic, (byte)head.FormatVersion, 0, 0, 0];
        _checksum = Crc32C.Compute(preamble);
        await write(preamble);
        await write(Pack(head.Encode()));
        var content = new BackupRowWriter();
        long count = 0;
        await foreach (BackupRow row in rows)
        {
            content.Add(row);
            count++;
            KeyValueBytes += row.Key.Length + row.Value.Length;
            if (content.Written.Length < BackupFormat.BlockBytes) continue;
            await write(Pack(content.Written.Span));
            content.Reset();
            progress?.Invoke(count);
        }
        if (!content.Written.IsEmpty) await write(Pack(content.Written.Span));
        await write(Pack([]));
        if (encryptor is not null) await encryptor.CompleteAsync();
        return count;
    }

    public void Dispose() => _compressor.Dispose();

    private ReadOnlyMemory<byte> Pack(ReadOnlySpan<byte> content)
    {
        int most = BackupFormat.LengthsBytes + Compressor.GetCompressBound(content.Length) + BackupFormat.ChecksumBytes;
        if (_block.Length < most) _block = new byte[most];
        int packed = _compressor.Wrap(content, _block.AsSpan(BackupFormat.LengthsBytes));
        BinaryPrimitives.WriteInt32LittleEndian(_block, packed);
        BinaryPrimitives.WriteInt32LittleEndian(_block.AsSpan(sizeof(int)), content.Length);
        int end = BackupFormat.LengthsBytes + packed;
        _checksum = Crc32C.Append(_checksum, _block.AsSpan(0, end));
        BinaryPrimitives.WriteUInt32LittleEndian(_block.AsSpan(end), _checksum);
        return _block.AsMemory(0, end + BackupFormat.ChecksumBytes);
    }
}
