namespace Orleans.Raft.KeyValue;

/// <summary>The rows of a range, with a stamp for <see cref="StoreTransaction.RequireUnchangedAsync"/>.</summary>
/// <param name="Stamp">Names the range and its content. It is safe in a URL, and reveals the range's bounds.</param>
public sealed record StampedRows(IReadOnlyList<KeyValueEntry> Rows, string Stamp);

/// <summary>A condition on a range, as text that a caller can keep between two requests.</summary>
internal sealed record RangeStamp(ColumnFamily Family, KeyRange Range, ReadOnlyMemory<byte> Digest)
{
    /// <returns>Null if the text is not a stamp.</returns>
    public static RangeStamp? Decode(string? text) => StampFormat.Decode(text) is var (family, start, end, digest)
        ? new RangeStamp((ColumnFamily)family, new KeyRange(start, end), digest)
        : null;

    public string Encode() => StampFormat.Encode((byte)Family, Range.Start.Span, Range.End.Span, Digest.Span);
}
