using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text;

namespace Orleans.Raft.Seeds;

/// <summary>
/// An optional text at the start of a gateway's connection. A client sends its token in it, and a gateway sends why it
/// refuses the client. The format is a mark of four bytes, the length in two little-endian bytes, and UTF-8. Orleans'
/// own first four bytes are a small length, so the two cannot be confused.
/// </summary>
/// <remarks>Without TLS, both first exchange an empty text. So a client that lacks its TLS settings by mistake is
/// refused before it has sent its token.</remarks>
internal static class GatewayGreeting
{
    private const int HeaderBytes = 6;

    /// <summary>The last byte is the format's version.</summary>
    private static ReadOnlySpan<byte> Mark => "ORG\u0001"u8;

    public static async Task WriteAsync(PipeWriter output, string text)
    {
        byte[] bytes = [.. Mark, 0, 0, .. Encoding.UTF8.GetBytes(text)];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(Mark.Length), (ushort)(bytes.Length - HeaderBytes));
        await output.WriteAsync(bytes);
    }

    /// <returns>Null if the connection begins with something else. Nothing is consumed then.</returns>
    /// <exception cref="IOException">The connection has ended.</exception>
    public static async Task<string?> ReadAsync(PipeReader input, CancellationToken cancellationToken)
    {
        byte[] header = await PeekAsync(input, HeaderBytes, cancellationToken);
        if (!header.AsSpan().StartsWith(Mark)) return null;
        int length = BinaryPrimitives.ReadUInt16LittleEndian(header.AsSpan(Mark.Length));
        ReadOnlySequence<byte> bytes = await ReadExactlyAsync(input, HeaderBytes + length, cancellationToken);
        string text = Encoding.UTF8.GetString(bytes.Slice(HeaderBytes));
        input.AdvanceTo(bytes.End);
        return text;
    }

    /// <exception cref="IOException">The connection has ended.</exception>
    public static async Task<byte[]> PeekAsync(PipeReader input, int count, CancellationToken cancellationToken)
    {
        ReadOnlySequence<byte> bytes = await ReadExactlyAsync(input, count, cancellationToken);
        byte[] copy = bytes.ToArray();
        input.AdvanceTo(bytes.Start);
        return copy;
    }

    private static async Task<ReadOnlySequence<byte>> ReadExactlyAsync(PipeReader input, int count,
        CancellationToken cancellationToken)
    {
        ReadResult read = await input.ReadAtLeastAsync(count, cancellationToken);
        return read.Buffer.Length >= count && !read.IsCanceled
            ? read.Buffer.Slice(0, count)
            : throw new EndOfStreamException("The connection was closed before its first message.");
    }
}
