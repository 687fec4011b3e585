using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>Orleans' own kinds of pub-sub.</summary>
/// <param name="runtime">The silo's service of the <see cref="RuntimeType"/>.</param>
internal sealed class OrleansPubSubs(object runtime, IOptionsMonitor<StreamPubSubOptions> options)
{
    /// <summary>The class is internal to Orleans, so no constructor can name it.</summary>
    public static Type RuntimeType => StreamTies.GetPubSub.Member!.DeclaringType!;

    public StreamPubSubType TypeOf(string provider) => options.Get(provider).PubSubType;

    public IStreamPubSub Of(StreamPubSubType type) => (IStreamPubSub)StreamTies.GetPubSub.Call(runtime, type)!;

    public async Task<Subscribers> FindImplicitAsync(QualifiedStreamId id)
    {
        if (TypeOf(id.ProviderName) == StreamPubSubType.ExplicitGrainBasedOnly) return Subscribers.None;
        IStreamPubSub pubSub = Of(StreamPubSubType.ImplicitOnly);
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
}
