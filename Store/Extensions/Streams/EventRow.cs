namespace Orleans.Raft.Extensions;

/// <summary>
/// What one call of a producer adds to a queue. A row without events only makes the reader look at the stream's
/// subscribers.
/// </summary>
/// <param name="Context">The serialized request context; empty if there is none.</param>
/// <param name="Events">Each is serialized by itself, so that one that cannot be read does not affect the
/// others.</param>
internal sealed record EventRow(StreamName Stream, DateTimeOffset Published, byte[] Context, byte[][] Events)
{
    /// <summary>The only subscription that gets the row, which is then a dead letter that was sent again.</summary>
    public Guid? OnlyFor { get; init; }

    /// <summary>For a row without events: whether a subscriber that is known already may have chosen a new position.
    /// For a row with events, see <see cref="CarriesLetter"/>.</summary>
    public bool AsksAll { get; init; }

    /// <summary>Whether a dead letter waits for this row's delivery; see <see cref="ResentLetters"/>.</summary>
    public bool CarriesLetter => AsksAll && Events.Length > 0;

    public static EventRow Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new EventRow(
            StreamName.Read(reader), reader.ReadTime(), reader.ReadRun(), reader.ReadList(RowFormat.ReadRun))
        {
            AsksAll = reader.ReadBoolean(),
            OnlyFor = reader.ReadBoolean() ? reader.ReadGuid() : null,
        });

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        Stream.Write(writer);
        writer.WriteTime(Published);
        writer.WriteRun(Context);
        writer.WriteList(Events, bytes => writer.WriteRun(bytes));
        writer.Write(AsksAll);
        writer.Write(OnlyFor is not null);
        if (OnlyFor is { } subscription) writer.WriteGuid(subscription);
    });
}

/// <summary>An event that was set aside.</summary>
/// <param name="Row">The <see cref="EventRow"/> that sends it again.</param>
internal sealed record DeadLetterRow(string Stream, string Subscriber, DateTimeOffset Time, string Reason, byte[] Row)
{
    /// <summary>A row holds at most this much beside the event's own row.</summary>
    public const int MostOverheadBytes = 4096;

    private const int MostTextLength = 400;

    /// <summary>How the ids of a row's letters begin. They sort by the sequence number.</summary>
    public static string IdPrefixOf(int queue, long sequence) => $"{queue}-{sequence:x16}-";

    public static DeadLetterRow Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new DeadLetterRow(
            reader.ReadString(), reader.ReadString(), reader.ReadTime(), reader.ReadString(), reader.ReadRun()));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write(Shorten(Stream));
        writer.Write(Shorten(Subscriber));
        writer.WriteTime(Time);
        writer.Write(Shorten(Reason));
        writer.WriteRun(Row);
    });

    // Enumerating runes replaces half of a surrogate pair, which the writer would refuse.
    private static string Shorten(string text) =>
        string.Concat(text[..Math.Min(text.Length, MostTextLength)].EnumerateRunes());
}

/// <summary>
/// How many queues a provider has. The first producer or silo writes it, and it never changes, because a stream's
/// events and positions are in the queue that this number chooses.
/// </summary>
internal sealed record StreamLayout(string Service, string Provider, int Queues)
{
    public const int MostQueues = 256;

    public StreamKeys Keys => new(Service, Provider);

    public static StreamLayout Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new StreamLayout(reader.ReadString(), reader.ReadString(),
            reader.ReadInt32() is >= 1 and <= MostQueues and var queues ? queues : throw new FormatException()));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write(Service);
        writer.Write(Provider);
        writer.Write(Queues);
    });
}
