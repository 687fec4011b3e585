namespace Orleans.Raft.Extensions;

/// <summary>The rows that must change together with one state. Most states have none, and no such record.</summary>
/// <param name="Entries">The keys of its index entries.</param>
internal sealed record StateTies((long Index, byte[] Key)[] Entries, StateDeadline? Deadline)
{
    public static readonly StateTies None = new([], null);

    /// <summary>
    /// No index has this id. An entry with it holds <see cref="StateDeadline.WrittenAt"/>. Version 0.3.0 may have
    /// set another deadline and kept the entry, which therefore begins with its deadline's stamp.
    /// </summary>
    private const long WriteTime = 0;

    public bool IsEmpty => Entries.Length == 0 && Deadline is null;

    public static StateTies Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row, reader =>
    {
        (long Index, byte[] Key)[] entries = reader.ReadList(entry => (entry.ReadNumber(), entry.ReadRun()));
        StateDeadline? deadline = reader.ReadBoolean()
            ? new(reader.ReadTime(), reader.ReadTime(), reader.ReadInt64(), reader.ReadBoolean())
            : null;
        if (deadline is not null && Array.Find(entries, entry => entry.Index == WriteTime).Key is { } written)
        {
            deadline = RowFormat.Read(key, written, time =>
                (time.ReadInt64(), time.ReadTime()) is var (stamp, at) && stamp == deadline.Stamp
                    ? deadline with { WrittenAt = at }
                    : deadline);
        }
        return new StateTies(Array.FindAll(entries, entry => entry.Index != WriteTime), deadline);
    });

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        (long Index, byte[] Key)[] entries = Deadline is not { WrittenAt: { } written } ? Entries
            : [.. Entries, (WriteTime, RowFormat.Write(time =>
            {
                time.Write(Deadline.Stamp);
                time.WriteTime(written);
            }))];
        writer.WriteList(entries, entry =>
        {
            writer.WriteNumber(entry.Index);
            writer.WriteRun(entry.Key);
        });
        writer.Write(Deadline is not null);
        if (Deadline is null) return;
        writer.WriteTime(Deadline.At);
        writer.WriteTime(Deadline.QueuedAt);
        writer.Write(Deadline.Stamp);
        writer.Write(Deadline.KeepsRow);
    });
}

/// <param name="QueuedAt">When the sweep looks at the state. A later deadline leaves this alone, so that most writes
/// change one group only.</param>
/// <param name="Stamp">The write that set the deadline. It does not hold for any other.</param>
/// <param name="KeepsRow">Whether an empty row stays after the state.</param>
internal sealed record StateDeadline(DateTimeOffset At, DateTimeOffset QueuedAt, long Stamp, bool KeepsRow)
{
    /// <summary>From when a changed rule counts the state's time; null if 0.3.0 has set the deadline.</summary>
    public DateTimeOffset? WrittenAt { get; init; }

    public static string QueueOf(string service) => $"{ProviderKeys.Root}deadlines/{service}/";

    /// <summary>While this row names the class's rule, nobody looks for states that lack their deadlines.</summary>
    public static byte[] GivenKey(string service, string stateClass) =>
        ProviderKeys.Encode($"{QueueOf(service)}given/{ProviderKeys.Part(stateClass)}");

    public static DateTimeOffset After(DateTimeOffset start, TimeSpan timeToLive) =>
        DateTimeOffset.FromUnixTimeMilliseconds((start + timeToLive).ToUnixTimeMilliseconds() + 1);

    /// <summary>This deadline by another rule, which can only put it off; null if the state stays.</summary>
    public StateDeadline? By(TimeSpan? timeToLive, DateTimeOffset now)
    {
        if (timeToLive is not { } left) return null;
        // If the write's time is unknown, take the latest that is possible.
        DateTimeOffset written = WrittenAt ?? (now < At ? now : At), at = After(written, left);
        return this with { At = at > At ? at : At, WrittenAt = written };
    }

    public static byte[] QueueKey(StateAddress address, DateTimeOffset time) => ProviderKeys.Encode(
        $"{QueueOf(address.Kind.Service)}{time.ToUnixTimeMilliseconds():x12}/{address.Path[StateKind.Root.Length..]}");
}
