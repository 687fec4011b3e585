using Orleans.Raft.Common;

namespace Orleans.Raft.Streaming;

/// <summary>The private names of Orleans that streams depend on.</summary>
/// <remarks>
/// <list type="bullet">
/// <item>The agent's pubSub, AddSubscriber_Impl and RemoveSubscriber_Impl: the reader gives it its subscribers.</item>
/// <item>The agent's logger and its warning: the warning about each repeated call is left out.</item>
/// <item>PubSub, GetRendezvousGrain, DiagGetConsumers: the reader gets subscriptions without being a producer.</item>
/// <item>The pub-sub grain's other methods: a call filter announces changed subscriptions in the queue.</item>
/// <item>DeliverBatch and GetSequenceToken: call filters fill each delivery and see its outcome.</item>
/// <item>LogDebugResumeToken: this message shows that a subscriber rewinds.</item>
/// <item>The pub-sub grain's classes: a silo names its providers on that grain type, and kv shows its state.</item>
/// </list>
/// </remarks>
internal static class StreamTies
{
    private const string Agent = "Orleans.Streams.PersistentStreamPullingAgent, Orleans.Streaming";
    private const string PubSubGrain = "Orleans.Streams.IPubSubRendezvousGrain, Orleans.Streaming";
    private const string Subscriber = "Orleans.Streams.IStreamConsumerExtension, Orleans.Streaming";
    private const string Runtime = "Orleans.Streams.IStreamProviderRuntime, Orleans.Streaming";
    private const string MoreWarnings = "streams log a warning for each delivery that they repeat";

    public static OrleansTie AgentPubSub { get; } = new(Agent, "IStreamPubSub pubSub");

    public static OrleansTie AgentLogger { get; } = new(Agent, "ILogger logger", MoreWarnings);

    public static OrleansTie AddSubscriber { get; } =
        new(Agent, "Task AddSubscriber_Impl(GuidId, QualifiedStreamId, GrainId, String, StreamSequenceToken)");

    public static OrleansTie RemoveSubscriber { get; } =
        new(Agent, "Void RemoveSubscriber_Impl(GuidId, QualifiedStreamId)");

    public static OrleansTie GetPubSub { get; } = new(Runtime, "IStreamPubSub PubSub(StreamPubSubType)");

    public static OrleansTie GetPubSubGrain { get; } = new("Orleans.Streams.GrainBasedPubSubRuntime, Orleans.Streaming",
        "IPubSubRendezvousGrain GetRendezvousGrain(QualifiedStreamId)");

    public static OrleansTie GetConsumers { get; } =
        new(PubSubGrain, "Task`1 DiagGetConsumers(QualifiedStreamId, CancellationToken)");

    public static OrleansTie[] All { get; } =
    [
        AgentPubSub, AgentLogger, AddSubscriber, RemoveSubscriber, GetPubSub, GetPubSubGrain, GetConsumers,
        new(Agent, "Void LogWarningFailedToDeliverMessage(GuidId, QualifiedStreamId, Exception)", MoreWarnings),
        new(PubSubGrain, "Task RegisterConsumer(GuidId, QualifiedStreamId, GrainId, String, CancellationToken)"),
        new(PubSubGrain, "Task UnregisterConsumer(GuidId, QualifiedStreamId, CancellationToken)"),
        new(PubSubGrain, "Task`1 GetAllSubscriptions(QualifiedStreamId, GrainId, CancellationToken)"),
        new(Subscriber,
            "Task`1 DeliverBatch(GuidId, QualifiedStreamId, IBatchContainer, StreamHandshakeToken, CancellationToken)"),
        new(Subscriber, "Task`1 GetSequenceToken(GuidId, CancellationToken)"),
        new("Orleans.Streams.StreamConsumer`1, Orleans.Streaming", "Void LogDebugResumeToken(StreamSequenceToken)"),
        new("Orleans.Streams.PubSubRendezvousGrain, Orleans.Streaming"),
        new("Orleans.Streams.PubSubGrainState, Orleans.Streaming"),
    ];
}
