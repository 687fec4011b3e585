using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Stores the implicit subscribers of feeds. A feed outlasts the builds that lack it, and Orleans knows only the
/// subscribers of running builds. Invariant: a subscriber has its row before it gets an event of a feed.
/// </summary>
internal static class FeedSubscribers
{
    private static string KeyOf(QueueRowKeys queue, StreamName stream, GrainId subscriber) =>
        queue.SubscribersOf(stream) + ProviderKeys.Part(subscriber.Type.AsSpan());

    /// <summary>
    /// For a feed, stores the present subscribers, and adds the others that it has had. For a feed that was stopped,
    /// deletes the rows of its subscribers.
    /// </summary>
    public static async Task<PubSubSubscriptionState[]> MergeAsync(
        Publisher publisher, StreamName stream, PubSubSubscriptionState[] present, CancellationToken token)
    {
        if (stream.Key != FeedStream.Key || publisher.Runtime.Faults.Has(FaultPoint.FeedForgetsSubscriber))
            return present;
        (IKeyValueStore store, Queues queues) = (publisher.Store, await publisher.GetQueuesAsync());
        QueueRowKeys queue = queues.Keys[queues.NumberOf(stream)];
        KeyValueEntry[] rows =
            await store.ScanAsync(KeyRange.Prefix(queue.SubscribersOf(stream)), default, token).ToArrayAsync(token);
        IndexCatalog catalog = await new IndexCatalogRow(store, ProviderKeys.Part(publisher.Service)).ReadAsync(token);
        if (!catalog.Recorders.Any(one => one.Feed is { } feed && feed.Provider == publisher.Provider
            && (feed.Name == stream || feed.ResentName == stream)))
        {
            foreach (KeyValueEntry row in rows) await store.DeleteAsync(row.Key, default, token);
            return present;
        }
        var id = new QualifiedStreamId(publisher.Provider, stream.ToId());
        PubSubSubscriptionState[] stored = Array.ConvertAll(rows, row => Decode(id, row.Key, row.Value));
        foreach (PubSubSubscriptionState added in
            present.ExceptBy(stored.Select(one => one.Consumer), one => one.Consumer))
        {
            byte[] key = ProviderKeys.Encode(KeyOf(queue, stream, added.Consumer));
            await store.Transaction().UseReserve().Put(key, Encode(added)).CommitAsync(token);
        }
        return [.. present.Union(stored)];
    }

    public static PubSubSubscriptionState Decode(
        QualifiedStreamId stream, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, reader => new PubSubSubscriptionState(GuidId.GetGuidId(reader.ReadGuid()), stream,
            new GrainId(new GrainType(reader.ReadRun()), new IdSpan(reader.ReadRun()))));

    public static byte[] Encode(PubSubSubscriptionState subscription) => RowFormat.Write(writer =>
    {
        writer.WriteGuid(subscription.SubscriptionId.Guid);
        writer.WriteRun(subscription.Consumer.Type.AsSpan());
        writer.WriteRun(subscription.Consumer.Key.AsSpan());
    });
}
