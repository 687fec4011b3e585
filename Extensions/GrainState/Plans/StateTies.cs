namespace Orleans.Raft.Extensions;

/// <summary>The rows that must change together with one state. Most states have none, and no such record.</summary>
/// <param name="Entries">The keys of its index entries.</param>
internal sealed record StateTies((long Index, byte[] Key)[] Entries, StateDeadline? Deadline)
{
    public static readonly StateTies None = new([], null);

    public bool IsEmpty => Entries.Length == 0 && Deadline is null;

    public static StateTies Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, reader => new StateTies(
            reader.ReadList(entry => (entry.ReadNumber(), entry.ReadRun())),
            reader.ReadBoolean()
                ? new StateDeadline(reader.ReadTime(), reader.ReadTime(), reader.ReadInt64(), reader.ReadBoolean())
                : null));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteList(Entries, entry =>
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
    public static string QueueOf(string service) => $"{ProviderKeys.Root}deadlines/{service}/";

    /// <summary>While this row lives, nobody looks for states of the class that lack their deadlines.</summary>
    public static byte[] GivenKey(string service, string stateClass) =>
        ProviderKeys.Encode($"{QueueOf(service)}given/{ProviderKeys.Part(stateClass)}");

    public static DateTimeOffset After(DateTimeOffset start, TimeSpan timeToLive) =>
        DateTimeOffset.FromUnixTimeMilliseconds((start + timeToLive).ToUnixTimeMilliseconds() + 1);

    public static byte[] QueueKey(StateAddress address, DateTimeOffset time) => ProviderKeys.Encode(
        $"{QueueOf(address.Kind.Service)}{time.ToUnixTimeMilliseconds():x12}/{address.Path[StateKind.Root.Length..]}");
}
