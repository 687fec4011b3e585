using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Whose events a queue refuses.</summary>
internal enum RefusedEvents : byte
{
    None = 0,

    /// <summary>All but those that a subscriber publishes while it works off the events of a full queue.</summary>
    New = 1,

    All = 2,
}

/// <summary>
/// Says that a subscriber holds a queue back. The queue's reader renews this row, and it expires otherwise. So it does
/// not outlive a change to a reader that does not know it.
/// </summary>
/// <param name="Reason">Names the subscriber, and says what to do.</param>
internal sealed record QueueHold(RefusedEvents Refused, string Reason)
{
    public static readonly TimeSpan Life = TimeSpan.FromMinutes(1);

    public static async Task<QueueHold?> ReadAsync(
        IKeyValueStore store, QueueRowKeys queue, Consistency consistency, CancellationToken token) =>
        await store.GetAsync(queue.Hold, new(Consistency: consistency), token) is { } row
            ? Decode(queue.Hold, row)
            : null;

    public static QueueHold Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new QueueHold(
            (RefusedEvents)reader.ReadByte() is <= RefusedEvents.All and var refused
                ? refused
                : throw new FormatException(),
            reader.ReadString()));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write((byte)Refused);
        writer.Write(Reason);
    });
}
