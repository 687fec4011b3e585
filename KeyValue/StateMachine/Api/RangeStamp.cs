using System.Buffers.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>The rows of a range, with a stamp for <see cref="StoreTransaction.RequireUnchangedAsync"/>.</summary>
/// <param name="Stamp">Names the range and its content. It is safe in a URL, and reveals the range's bounds.</param>
public sealed record StampedRows(IReadOnlyList<KeyValueEntry> Rows, string Stamp);

/// <summary>A condition on a range, as text that a caller can keep between two requests.</summary>
internal sealed record RangeStamp(ColumnFamily Family, KeyRange Range, ReadOnlyMemory<byte> Digest)
{
    private const byte Version = 1;

    /// <returns>Null if the text is not a stamp.</returns>
    public static RangeStamp? Decode(string? text)
    {
        if (text is null || !Base64Url.IsValid(text)) return null;
        var reader = new ByteReader(Base64Url.DecodeFromChars(text));
        return reader.TryByte(out byte version) && version == Version && reader.TryByte(out byte family) && family <= (byte)ColumnFamily.Write
            && reader.TryBlock(out ReadOnlySpan<byte> start) && !start.IsEmpty && reader.TryBlock(out ReadOnlySpan<byte> end)
            && (end.IsEmpty || start.SequenceCompareTo(end) < 0) && reader.Rest.Length == RangeDigest.Bytes
            ? new RangeStamp((ColumnFamily)family, new KeyRange(start.ToArray(), end.ToArray()), reader.Rest.ToArray())
            : null;
    }

    public string Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte(Version);
        buffer.Byte((byte)Family);
        buffer.Block(Range.Start.Span);
        buffer.Block(Range.End.Span);
        buffer.Bytes(Digest.Span);
        return Base64Url.EncodeToString(buffer.Written);
    }
}
