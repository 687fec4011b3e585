namespace Orleans.Raft.Extensions;

/// <summary>One row of a stream, as its index lists it.</summary>
internal readonly record struct IndexEntry(long Sequence, long Bytes)
{
    public static IndexEntry[] Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => reader.ReadList(static entry => new IndexEntry(entry.ReadNumber(), entry.ReadNumber())));

    public static byte[] Encode(IReadOnlyCollection<IndexEntry> entries) => RowFormat.Write(writer =>
        writer.WriteList(entries, entry =>
        {
            writer.WriteNumber(entry.Sequence);
            writer.WriteNumber(entry.Bytes);
        }));
}

/// <summary>The rows of a queue that were indexed together. The retention removes them together.</summary>
/// <param name="Streams">Names the segment's index rows: each stream's hash, and its last sequence number.</param>
internal sealed record Segment(QueueMark Last, DateTimeOffset Indexed, (Guid Hash, long Last)[] Streams)
{
    public static Segment Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new Segment(QueueMark.Read(reader), reader.ReadTime(),
            reader.ReadList(static stream => (stream.ReadGuid(), stream.ReadNumber()))));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        Last.Write(writer);
        writer.WriteTime(Indexed);
        writer.WriteList(Streams, stream =>
        {
            writer.WriteGuid(stream.Hash);
            writer.WriteNumber(stream.Last);
        });
    });
}
