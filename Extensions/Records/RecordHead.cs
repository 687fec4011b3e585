namespace Orleans.Raft.Extensions;

/// <summary>The row under a record's key. It holds the value, names its chunks, or marks it as cleared.</summary>
internal readonly record struct RecordHead(ReadOnlyMemory<byte>? Value, ChunkSet? Chunks)
{
    /// <summary>
    /// The header holds the row's kind and eight random bytes that let a writer recognize its own write.
    /// </summary>
    public const int HeaderBytes = 9;

    private const byte InlineKind = 1;
    private const byte ChunkedKind = 2;
    private const byte ClearedKind = 3;

    public static byte[] Inline(ReadOnlySpan<byte> value) => Encode(InlineKind, value);

    public static byte[] Chunked(ChunkSet chunks) => Encode(ChunkedKind, RowFormat.Write(chunks.Write));

    public static byte[] Cleared() => Encode(ClearedKind, []);

    public static RecordHead Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        (row.Length < HeaderBytes ? 0 : row.Span[0]) switch
        {
            InlineKind => new RecordHead(row[HeaderBytes..], Chunks: null),
            ChunkedKind => new RecordHead(Value: null, RowFormat.Read(key, row[HeaderBytes..], ChunkSet.Read)),
            ClearedKind => default,
            _ => throw RowFormat.Unreadable(key),
        };

    private static byte[] Encode(byte kind, ReadOnlySpan<byte> content)
    {
        byte[] row = new byte[HeaderBytes + content.Length];
        row[0] = kind;
        Random.Shared.NextBytes(row.AsSpan(1..HeaderBytes));
        content.CopyTo(row.AsSpan(HeaderBytes));
        return row;
    }
}
