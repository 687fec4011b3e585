namespace Orleans.Raft.Extensions;

/// <summary>
/// The history, or one feed, of a class of states. It is in the <see cref="IndexCatalog"/>, so the guards make every writer
/// serve it, also one whose build lacks it.
/// </summary>
/// <param name="Class">The stored name of the class.</param>
/// <param name="Feed">Null for the history.</param>
internal sealed record Recorder(string Class, FeedStream? Feed)
{
    /// <summary>How long a history keeps a version after it was replaced.</summary>
    public TimeSpan Keep { get; init; }

    /// <summary>Whether a feed begins with the states that exist.</summary>
    public bool SendsExisting { get; init; }

    public RecordedKind[] Kinds { get; init; } = [];

    /// <summary>"history" or "feed", as logs and commands name this recorder.</summary>
    public string Noun => Feed is null ? "history" : "feed";

    /// <returns>Null if none of the recorders is a history.</returns>
    public static TimeSpan? LongestKeep(IEnumerable<Recorder> recorders) => recorders.Where(one => one.Feed is null).Max(one => (TimeSpan?)one.Keep);

    public static Recorder Read(BinaryReader reader) =>
        new(reader.ReadString(), reader.ReadBoolean() ? FeedStream.Read(reader) : null)
        {
            Keep = TimeSpan.FromTicks(reader.ReadNumber()),
            SendsExisting = reader.ReadBoolean(),
            Kinds = reader.ReadList(RecordedKind.Read),
        };

    public bool IsSame(Recorder other) => Class == other.Class && Feed == other.Feed;

    /// <summary>Null unless it covers the kind.</summary>
    public RecordedKind? Find(string prefix) => Array.Find(Kinds, kind => kind.Prefix == prefix);

    public void Write(BinaryWriter writer)
    {
        writer.Write(Class);
        writer.Write(Feed is not null);
        Feed?.Write(writer);
        writer.WriteNumber(Keep.Ticks);
        writer.Write(SendsExisting);
        writer.WriteList(Kinds, kind => kind.Write(writer));
    }
}

/// <summary>One kind of states that a <see cref="Recorder"/> covers.</summary>
/// <param name="Epoch">The catalog's epoch when this began. Work that began for another epoch does not count.</param>
internal sealed record RecordedKind(string Prefix, long Epoch)
{
    /// <summary>From when every change is recorded; null until the guards are written, and while states move in.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>How far a feed has sent the existing states: empty at first, and null after the end.</summary>
    public string? SentThrough { get; init; }

    public static RecordedKind Read(BinaryReader reader) => new(StateKind.Parse(reader.ReadString()).Prefix, reader.ReadNumber())
    {
        Since = reader.ReadBoolean() ? reader.ReadExactTime() : null,
        SentThrough = reader.ReadBoolean() ? reader.ReadString() : null,
    };

    public void Write(BinaryWriter writer)
    {
        writer.Write(Prefix);
        writer.WriteNumber(Epoch);
        writer.Write(Since is not null);
        if (Since is { } since) writer.WriteExactTime(since);
        writer.Write(SentThrough is not null);
        if (SentThrough is not null) writer.Write(SentThrough);
    }
}
