using System.Buffers.Binary;
using System.IO.Compression;

namespace Orleans.Raft.Shell;

/// <summary>The unpacked content of a gzip file. .NET does not notice that a file is cut short, so this class compares
/// the unpacked length with the length stored at the file's end.</summary>
/// <param name="file">Stays open when this stream is disposed of.</param>
internal sealed class UnpackedStream(FileStream file) : ReadOnlyStream
{
    private readonly GZipStream _unpacked = new(file, CompressionMode.Decompress, leaveOpen: true);
    private long _length;

    /// <exception cref="InvalidDataException">The file is damaged or cut short.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = await _unpacked.ReadAsync(buffer, cancellationToken);
        _length += count;
        if (count == 0 && buffer.Length > 0 && (uint)_length != StatedLength())
            throw new InvalidDataException(
                "the compressed file is cut short, or consists of several gzip streams; unpack it with gunzip");
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) _unpacked.Dispose();
        base.Dispose(disposing);
    }

    /// <summary>The last four bytes: the length modulo 2^32. RFC 1952 §2.3.1.</summary>
    private uint StatedLength()
    {
        Span<byte> end = stackalloc byte[sizeof(uint)];
        return RandomAccess.Read(file.SafeFileHandle, end, Math.Max(0, file.Length - end.Length)) == end.Length
            ? BinaryPrimitives.ReadUInt32LittleEndian(end)
            : 0;
    }
}
