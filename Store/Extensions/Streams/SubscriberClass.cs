using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// An implicit subscription of a grain class. Orleans knows only those of running silos, so a provider stores each one
/// that it has seen. Invariant: the row is deleted only when an operator gives the class up.
/// </summary>
/// <param name="Type">The grain type.</param>
/// <param name="Pattern">Orleans' description of the namespaces.</param>
internal sealed record SubscriberClass(string Type, string Pattern)
{
    /// <summary>Stores the subscriptions of the running silos, and returns the other stored ones.</summary>
    public static async Task<SubscriberClass[]> MergeAsync(RecordStore records, StreamKeys keys,
        IReadOnlySet<SubscriberClass> present, Consistency consistency, CancellationToken token)
    {
        if (records.Runtime.Faults.Has(FaultPoint.StreamForgetsSubscriber)) return [];
        SubscriberClass[] stored = await records.Store
            .ScanAsync(KeyRange.Prefix(keys.Subscribers), new(Consistency: consistency), token)
            .Select(row => Decode(row.Key, row.Value)).ToArrayAsync(token);
        await Together.AllAsync(present.Except(stored).Select(added => records.Store.Transaction().UseReserve()
            .Put(ProviderKeys.Encode($"{keys.Subscribers}{PartOf(added.Type)}/{PartOf(added.Pattern)}"), added.Encode())
            .CommitAsync(token)));
        return [.. stored.Except(present)];
    }

    /// <summary>Ends the wait for a class, also that of feeds. The silos store a class again if they have it.</summary>
    public static async Task ForgetAsync(
        IKeyValueStore store, StreamLayout layout, string type, CancellationToken token)
    {
        await DeleteAsync($"{layout.Keys.Subscribers}{PartOf(type)}/", _ => true);
        foreach (QueueRowKeys queue in Enumerable.Range(0, layout.Queues).Select(layout.Keys.Queue))
            await DeleteAsync(queue.Subscribers, key => key.EndsWith($"/{PartOf(type)}", StringComparison.Ordinal));

        async Task DeleteAsync(string prefix, Func<string, bool> goes)
        {
            await foreach (KeyValueEntry row in store.ScanAsync(KeyRange.Prefix(prefix), default, token))
                if (goes(row.KeyText)) await store.DeleteAsync(row.Key, default, token);
        }
    }

    public static SubscriberClass Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, static reader => new SubscriberClass(reader.ReadString(), reader.ReadString()));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write(Type);
        writer.Write(Pattern);
    });

    private static string PartOf(string text) => ProviderKeys.Part(Encoding.UTF8.GetBytes(text));
}
