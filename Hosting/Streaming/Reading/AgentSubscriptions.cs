using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Reads subscriptions from Orleans' pub-sub, without writing to it, and gives them to Orleans' agent.
/// </summary>
internal sealed class AgentSubscriptions(IServiceProvider services, string provider, IGrainContext agent)
    : ISubscriptions
{
    private readonly Announcements _silos = services.GetRequiredKeyedService<Announcements>(provider);
    private readonly AbsentSubscribers _absent = services.GetRequiredService<AbsentSubscribers>();
    private readonly KnownSubscribers _known = services.GetRequiredKeyedService<KnownSubscribers>(provider);
    private readonly StreamPubSubType _type = services.GetOptionsByName<StreamPubSubOptions>(provider).PubSubType;
    private readonly IStreamPubSub _explicit = PubSubOf(services, StreamPubSubType.ExplicitGrainBasedOnly);

    public object? Era => _type == StreamPubSubType.ImplicitOnly ? _absent.Cluster : _silos.Era;

    /// <summary>Orleans' own pub-sub for the provider.</summary>
    public IStreamPubSub PubSub => PubSubOf(services, _type);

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
            found = await FindImplicitAsync(services, id) with { Explicit = found.Explicit, Absent = absent };
            // A class may leave, or come back, during the lookup.
            if (present == _absent.Present) return found;
        }
    }

    public bool IsAbsent(GrainId subscriber, StreamId stream, bool isImplicit) => isImplicit
        ? Subscribers.IsPlaceholder(subscriber) || _absent.LacksSubscriber(subscriber.Type, stream.GetNamespace())
        : !subscriber.IsClient() && _absent.LacksClass(subscriber.Type);

    public static async Task<Subscribers> FindImplicitAsync(IServiceProvider services, QualifiedStreamId id)
    {
        if (services.GetOptionsByName<StreamPubSubOptions>(id.ProviderName).PubSubType
            == StreamPubSubType.ExplicitGrainBasedOnly)
            return Subscribers.None;
        IStreamPubSub pubSub = PubSubOf(services, StreamPubSubType.ImplicitOnly);
        try
        {
            // This call registers nothing. It only maps the stream's id to the keys of grains.
            return new([], [.. await pubSub.RegisterProducer(id, default, CancellationToken.None)]);
        }
#pragma warning disable CA1031 // An application's own mapper may throw anything. It becomes the reason of dead letters.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            string reason = "The stream's id does not fit the key of a grain that subscribes to its namespace "
                + $"implicitly. {failure.GetType().Name}: {failure.Message}";
            var standIn = new PubSubSubscriptionState(
                GuidId.GetGuidId(Subscribers.StandIn), id, GrainId.Create("implicit-subscribers", "unknown"));
            return Subscribers.None with { Unmapped = (reason, standIn) };
        }
    }

    public Task AddAsync(PubSubSubscriptionState subscription) => (Task)StreamTies.AddSubscriber.Call(
        agent, subscription.SubscriptionId, subscription.Stream, subscription.Consumer, subscription.FilterData, null)!;

    public void Remove(PubSubSubscriptionState subscription) =>
        StreamTies.RemoveSubscriber.Call(agent, subscription.SubscriptionId, subscription.Stream);

    private static IStreamPubSub PubSubOf(IServiceProvider services, StreamPubSubType type) =>
        (IStreamPubSub)StreamTies.GetPubSub.Call(
            services.GetRequiredService(StreamTies.GetPubSub.Member!.DeclaringType!), type)!;
}
