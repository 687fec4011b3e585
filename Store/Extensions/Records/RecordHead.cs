using System.Buffers.Binary;

namespace Orleans.Raft.Extensions;

/// <summary>The row under a record's key. It holds the value, names its chunks, or marks it as cleared.</summary>
internal readonly record struct RecordHead(ReadOnlyMemory<byte>? Value, ChunkSet? Chunks)
{
    /// <summary>
    /// The header holds the row's kind and a stamp: eight bytes that let a writer recognize its own write.
    /// </summary>
    public const int HeaderBytes = 9;

    private const byte InlineKind = 1;
    private const byte ChunkedKind = 2;
    private const byte ClearedKind = 3;

    public static byte[] Inline(ReadOnlySpan<byte> value, long stamp) => Encode(InlineKind, value, stamp);

    public static byte[] Chunked(ChunkSet chunks, long stamp) =>
        Encode(ChunkedKind, RowFormat.Write(chunks.Write), stamp);

    public static byte[] Cleared(long stamp) => Encode(ClearedKind, [], stamp);

    /// <summary>A copy of a row with another stamp. It has the same size.</summary>
    public static byte[] Restamp(ReadOnlySpan<byte> row, long stamp) => Encode(row[0], row[HeaderBytes..], stamp);

    public static bool HasChunks(ReadOnlySpan<byte> row) => row is [ChunkedKind, ..];

    public static bool IsCleared(ReadOnlySpan<byte> row) => row is [ClearedKind, ..];

    public static long StampOf(ReadOnlySpan<byte> row) =>
        row.Length < HeaderBytes ? 0 : BinaryPrimitives.ReadInt64LittleEndian(row[1..]);

    public static RecordHead Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        (row.Length < HeaderBytes ? 0 : row.Span[0]) switch
        {
            InlineKind => new RecordHead(row[HeaderBytes..], Chunks: null),
            ChunkedKind => new RecordHead(Value: null, RowFormat.Read(key, row[HeaderBytes..], ChunkSet.Read)),
            ClearedKind => default,
            _ => throw RowFormat.Unreadable(key),
        };

    private static byte[] Encode(byte kind, ReadOnlySpan<byte> content, long stamp)
    {
        byte[] row = new byte[HeaderBytes + content.Length];
        row[0] = kind;
        BinaryPrimitives.WriteInt64LittleEndian(row.AsSpan(1), stamp);
        content.CopyTo(row.AsSpan(HeaderBytes));
        return row;
    }
}
