namespace Orleans.Raft.Extensions;

/// <summary>A row of a queue, and the size of all rows that the queue has had up to it.</summary>
internal readonly record struct QueueMark(long Sequence, long Bytes)
{
    public static QueueMark Read(BinaryReader reader) => new(reader.ReadNumber(), reader.ReadNumber());

    public void Write(BinaryWriter writer)
    {
        writer.WriteNumber(Sequence);
        writer.WriteNumber(Bytes);
    }
}

/// <summary>A stream with events that some subscriber does not have yet.</summary>
/// <param name="From">Every subscriber has the events before this position.</param>
/// <param name="Ahead">The subscriptions that are known to have more.</param>
/// <param name="LostThrough">Subscribers up to this row have lost events, and must be told; 0 if none has. Only
/// readers of 0.7.0 and earlier have removed undelivered events.</param>
internal sealed record WaitingStream(
    StreamName Stream, EventPosition From, long LostThrough, (Guid Id, EventPosition Next)[] Ahead);

/// <summary>
/// How far a queue is delivered. Invariant: every row up to <paramref name="Indexed"/> is in the index, and has reached
/// all subscribers unless <paramref name="Waiting"/> names it. The record's version fences earlier readers.
/// </summary>
/// <param name="Removed">The retention has removed the rows up to here.</param>
/// <param name="Losses">How often a subscriber has lost undelivered events of a stream.</param>
internal sealed record ReaderRecord(
    Guid Reader, string Silo, QueueMark Indexed, QueueMark Removed, long Losses, WaitingStream[] Waiting)
{
    public static ReaderRecord Empty { get; } = new(Guid.Empty, "", default, default, 0, []);

    /// <summary>The first row that may be undelivered.</summary>
    public long FirstUndelivered => Waiting.Select(stream => stream.From.Sequence).Append(Indexed.Sequence + 1).Min();

    public static async Task<ReaderRecord> ReadAsync(RecordStore records, QueueRowKeys queue, CancellationToken token) =>
        (await records.ReadAsync(queue.Reader, token))?.Value is { } bytes ? Decode(queue.Reader, bytes) : Empty;

    public static ReaderRecord Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new ReaderRecord(reader.ReadGuid(), reader.ReadString(), QueueMark.Read(reader),
            QueueMark.Read(reader), reader.ReadNumber(), reader.ReadList(ReadWaiting)));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteGuid(Reader);
        writer.Write(Silo);
        Indexed.Write(writer);
        Removed.Write(writer);
        writer.WriteNumber(Losses);
        writer.WriteList(Waiting, waiting =>
        {
            waiting.Stream.Write(writer);
            waiting.From.Write(writer);
            writer.WriteNumber(waiting.LostThrough);
            writer.WriteList(waiting.Ahead, subscription =>
            {
                writer.WriteGuid(subscription.Id);
                subscription.Next.Write(writer);
            });
        });
    });

    private static WaitingStream ReadWaiting(BinaryReader reader) => new(StreamName.Read(reader),
        EventPosition.Read(reader), reader.ReadNumber(), reader.ReadList(
            static ahead => (ahead.ReadGuid(), EventPosition.Read(ahead))));
}
