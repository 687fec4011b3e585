using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>An operator's order that a queue stops keeping its present events for a subscriber.</summary>
/// <param name="Subscriber">A grain's id, or its type for all grains of a class.</param>
/// <param name="Through">The queue's last row at the time of the order.</param>
/// <param name="OnlyAbsent">Whether the order spares the streams for which a running silo has the subscriber.</param>
internal sealed record GiveUpOrder(string Subscriber, long Through, bool OnlyAbsent = false)
{
    /// <summary>The reader deletes an order that it has carried out. Any other order expires.</summary>
    private static readonly TimeSpan Life = TimeSpan.FromDays(1);

    /// <summary>Gives the order to each queue of a provider that has undelivered events.</summary>
    /// <returns>The number of those queues.</returns>
    public static async Task<int> GiveAsync(
        IKeyValueStore store, StreamLayout layout, string subscriber, bool onlyAbsent, CancellationToken token)
    {
        int count = 0;
        foreach (QueueRowKeys queue in Enumerable.Range(0, layout.Queues).Select(layout.Keys.Queue))
        {
            if ((await ReaderRecord.ReadAsync(new(store), queue, token)).Waiting is []) continue;
            var newest = new ScanOptions(Limit: 1, Reverse: true) { KeysOnly = true };
            await foreach (KeyValueEntry row in store.ScanAsync(KeyRange.Prefix(queue.Events), newest, token))
            {
                long through = QueueKeys.SequenceOf(row.Key.Span, queue.Events.Length);
                var order = new GiveUpOrder(subscriber, through, onlyAbsent);
                byte[] key = ProviderKeys.Encode(queue.GivenUp + ProviderKeys.Part(subscriber));
                await store.Transaction().UseReserve().Put(key, order.Encode(), Life).CommitAsync(token);
                count++;
            }
        }
        return count;
    }

    public static GiveUpOrder Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row,
            static reader => new GiveUpOrder(reader.ReadString(), reader.ReadNumber(), reader.ReadNumber() != 0));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write(Subscriber);
        writer.WriteNumber(Through);
        writer.WriteNumber(OnlyAbsent ? 1 : 0);
    });
}
