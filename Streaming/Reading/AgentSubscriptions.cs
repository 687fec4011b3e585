using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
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
    private readonly StreamPubSubType _type = services.GetOptionsByName<StreamPubSubOptions>(provider).PubSubType;
    private readonly IStreamPubSub _explicit = PubSubOf(services, StreamPubSubType.ExplicitGrainBasedOnly);
    private readonly IStreamPubSub _implicit = PubSubOf(services, StreamPubSubType.ImplicitOnly);

    public object? Era => _absent.Look() is var cluster && _type == StreamPubSubType.ImplicitOnly ? cluster : _silos.Era;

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
        _absent.RequireNone(stream.GetNamespace());
        try
        {
            // This call registers nothing. It only maps the stream's id to the keys of grains.
            ISet<PubSubSubscriptionState> grains =
                await _implicit.RegisterProducer(id, agent.GrainId, CancellationToken.None);
            return found with { Implicit = [.. grains] };
        }
#pragma warning disable CA1031 // An application's own mapper may throw anything. It becomes the reason of dead letters.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            string reason = "The stream's id does not fit the key of a grain that subscribes to its namespace "
                + $"implicitly. {failure.GetType().Name}: {failure.Message}";
            var standIn = new PubSubSubscriptionState(
                GuidId.GetGuidId(Subscribers.StandIn), id, GrainId.Create("implicit-subscribers", "unknown"));
            return found with { Unmapped = (reason, standIn) };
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
