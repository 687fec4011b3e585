using Orleans.Raft.Extensions;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Reads subscriptions from Orleans' pub-sub, without writing to it, and gives them to Orleans' agent.
/// </summary>
internal sealed class AgentSubscriptions(string provider, IGrainContext agent, Named<Announcements> announcements,
    AbsentSubscribers absentSubscribers, Named<KnownSubscribers> known, OrleansPubSubs pubSubs) : ISubscriptions
{
    private readonly Announcements _silos = announcements[provider];
    private readonly AbsentSubscribers _absent = absentSubscribers;
    private readonly KnownSubscribers _known = known[provider];
    private readonly StreamPubSubType _type = pubSubs.TypeOf(provider);
    private readonly IStreamPubSub _explicit = pubSubs.Of(StreamPubSubType.ExplicitGrainBasedOnly);

    public object? Era => _type == StreamPubSubType.ImplicitOnly ? _absent.Cluster : _silos.Era;

    /// <summary>Orleans' own pub-sub for the provider.</summary>
    public IStreamPubSub PubSub => pubSubs.Of(_type);

    public async Task<Subscribers> FindAsync(StreamId stream, CancellationToken token)
    {
        var id = new QualifiedStreamId(provider, stream);
        Subscribers found = _type == StreamPubSubType.ImplicitOnly
            ? Subscribers.None
            : new(await (Task<PubSubSubscriptionState[]>)StreamTies.GetConsumers.Call(
                StreamTies.GetPubSubGrain.Call(_explicit, id)!, id, token)!, []);
        if (_type == StreamPubSubType.ExplicitGrainBasedOnly) return found;
        while (true)
        {
            IReadOnlySet<SubscriberClass> present = _absent.Present;
            GrainType[] absent = [.. (await _known.FindAbsentAsync(present).WaitAsync(token))
                .Where(one => _absent.Matches(one, stream.GetNamespace())).Select(one => GrainType.Create(one.Type))];
            found = await pubSubs.FindImplicitAsync(id) with { Explicit = found.Explicit, Absent = absent };
            // A class may leave, or come back, during the lookup.
            if (present == _absent.Present) return found;
        }
    }

    public bool IsAbsent(GrainId subscriber, StreamId stream, bool isImplicit) => isImplicit
        ? Subscribers.IsPlaceholder(subscriber) || _absent.LacksSubscriber(subscriber.Type, stream.GetNamespace())
        : !subscriber.IsClient() && _absent.LacksClass(subscriber.Type);

    public Task AddAsync(PubSubSubscriptionState subscription) => (Task)StreamTies.AddSubscriber.Call(
        agent, subscription.SubscriptionId, subscription.Stream, subscription.Consumer, subscription.FilterData, null)!;

    public void Remove(PubSubSubscriptionState subscription) =>
        StreamTies.RemoveSubscriber.Call(agent, subscription.SubscriptionId, subscription.Stream);
}
