using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Streaming;

/// <summary>
/// The pub-sub that Orleans' agent gets. The reader has found a stream's subscribers before the agent hears of the
/// stream, so registering as its producer neither waits nor writes, and an agent that stops has nothing to undo.
/// </summary>
internal sealed class AgentPubSub(IStreamPubSub inner, QueueCache cache) : IStreamPubSub
{
    public Task<ISet<PubSubSubscriptionState>> RegisterProducer(QualifiedStreamId streamId, GrainId streamProducer) =>
        Task.FromResult<ISet<PubSubSubscriptionState>>(cache.SubscribersOf(streamId.StreamId).ToHashSet());

    public Task UnregisterProducer(QualifiedStreamId streamId, GrainId streamProducer) => Task.CompletedTask;

    public Task RegisterConsumer(GuidId subscriptionId, QualifiedStreamId streamId, GrainId streamConsumer,
        string? filterData) =>
        inner.RegisterConsumer(subscriptionId, streamId, streamConsumer, filterData);

    public Task UnregisterConsumer(GuidId subscriptionId, QualifiedStreamId streamId) =>
        inner.UnregisterConsumer(subscriptionId, streamId);

    public Task<int> ProducerCount(QualifiedStreamId streamId) => inner.ProducerCount(streamId);

    public Task<int> ConsumerCount(QualifiedStreamId streamId) => inner.ConsumerCount(streamId);

    public Task<List<StreamSubscription>> GetAllSubscriptions(QualifiedStreamId streamId,
        GrainId streamConsumer = default) =>
        inner.GetAllSubscriptions(streamId, streamConsumer);

    public GuidId CreateSubscriptionId(QualifiedStreamId streamId, GrainId streamConsumer) =>
        inner.CreateSubscriptionId(streamId, streamConsumer);

    public Task<bool> FaultSubscription(QualifiedStreamId streamId, GuidId subscriptionId) =>
        inner.FaultSubscription(streamId, subscriptionId);
}
