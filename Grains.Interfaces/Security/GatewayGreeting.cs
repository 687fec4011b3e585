using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// An optional string at the start of a gateway connection. A client uses it to send its token, and a gateway uses it
/// to say why it refuses the client. The format is a four-byte magic number, a two-byte little-endian length, and UTF-8
/// text. Orleans' own protocol starts with a small four-byte length, which cannot be mistaken for the magic number.
/// </summary>
/// <remarks>
/// Without TLS, client and gateway first exchange an empty string. A client whose TLS settings are missing by mistake
/// is therefore refused before it sends its token unencrypted. A refusal that follows a further empty string is
/// temporary.
/// </remarks>
internal static class GatewayGreeting
{
    private const int HeaderBytes = 6;

    /// <summary>The last byte is the format's version.</summary>
    private static ReadOnlySpan<byte> Magic => "ORG\u0001"u8;

    public static async Task WriteAsync(PipeWriter output, string text)
    {
        byte[] bytes = [.. Magic, 0, 0, .. Encoding.UTF8.GetBytes(text)];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(Magic.Length), (ushort)(bytes.Length - HeaderBytes));
        await output.WriteAsync(bytes);
    }

    /// <summary>Removes control characters from the other side's text, which goes into messages and logs.</summary>
    public static string Printable(string text) => string.Concat(text.Where(letter => !char.IsControl(letter)));

    /// <returns>Null if the connection begins with something else. Nothing is consumed then.</returns>
    /// <exception cref="IOException">The connection has ended.</exception>
    public static async Task<string?> ReadAsync(PipeReader input, CancellationToken cancellationToken)
    {
        byte[] header = await PeekAsync(input, HeaderBytes, cancellationToken);
        if (!header.AsSpan().StartsWith(Magic)) return null;
        int length = BinaryPrimitives.ReadUInt16LittleEndian(header.AsSpan(Magic.Length));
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
            : throw new EndOfStreamException(
                "The connection was closed before its first message. A client must connect to a "
                + "silo's gateway port, by default 30000, not to its silo port or seed port. See the other side's log.");
    }
}
