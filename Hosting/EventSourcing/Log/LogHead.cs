using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.EventSourcing;

/// <summary>Where a grain's log ends. Rows of later events are left over from a write that did not finish.</summary>
/// <param name="Generation">How often the log was cleared. It is part of the events' keys.</param>
/// <param name="Count">The number of events, including those that were truncated.</param>
/// <param name="Writes">The last write of each of the latest writers, which shows whether an unanswered write was
/// applied.
/// </param>
internal sealed record LogHead(int Generation, int Count, (Guid Writer, long Number)[] Writes)
{
    private const int MostWriters = 8;

    public static LogHead Empty { get; } = new(0, 0, []);

    public static LogHead Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new LogHead(reader.ReadInt32(), reader.ReadInt32(),
            reader.ReadList(static write => (write.ReadGuid(), write.ReadNumber()))));

    public LogHead With((Guid Writer, long Number) write) =>
        this with { Writes = [write, .. Writes.Where(other => other.Writer != write.Writer).Take(MostWriters - 1)] };

    /// <summary>Whether this head still names every writer that has appended since an earlier head.</summary>
    public bool NamesAllWritersSince(LogHead earlier) => Writes.Length < MostWriters
        || Writes.Intersect(earlier.Writes).Any();

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write(Generation);
        writer.Write(Count);
        writer.WriteList(Writes, write =>
        {
            writer.WriteGuid(write.Writer);
            writer.WriteNumber(write.Number);
        });
    });
}
