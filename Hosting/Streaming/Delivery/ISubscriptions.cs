using Orleans.Raft.Extensions;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>Where a queue's reader finds the subscribers of its streams, and how it gives them to the agent.</summary>
internal interface ISubscriptions
{
    /// <summary>
    /// While this stays the same object, a row without events precedes every change of a subscription. Null if that is
    /// not promised.
    /// </summary>
    object? Era { get; }

    /// <summary>The answer includes each change whose row was in the queue before this call.</summary>
    Task<Subscribers> FindAsync(StreamId stream, CancellationToken token);

    /// <summary>
    /// Ends when the agent has made the subscriber's cursor. Does nothing if the agent lacks the stream.
    /// </summary>
    Task AddAsync(PubSubSubscriptionState subscription);

    void Remove(PubSubSubscriptionState subscription);

    /// <summary>Whether no running silo has a subscriber's class.</summary>
    bool IsAbsent(GrainId subscriber, StreamId stream, bool isImplicit);
}

/// <summary>The subscribers of a stream.</summary>
internal sealed record Subscribers(PubSubSubscriptionState[] Explicit, PubSubSubscriptionState[] Implicit)
{
    /// <summary>The subscription that stands in for the implicit subscribers if those cannot be named.</summary>
    public static readonly Guid StandIn = Guid.AllBitsSet;

    private static readonly IdSpan PlaceholderKey = IdSpan.Create("~placeholder-of-an-absent-class");

    public static Subscribers None { get; } = new([], []);

    /// <summary>Why the implicit subscribers cannot be named, and their stand-in, which refuses every event.</summary>
    public (string Reason, PubSubSubscriptionState StandIn)? Unmapped { get; init; }

    /// <summary>The classes that have subscribed to the stream implicitly, and that no running silo has.</summary>
    public GrainType[] Absent { get; init; } = [];

    public IEnumerable<PubSubSubscriptionState> All =>
        Explicit.Concat(Implicit).Concat(Unmapped is { } unmapped ? [unmapped.StandIn] : []);

    public static bool IsPlaceholder(GrainId subscriber) => subscriber.Key == PlaceholderKey;

    /// <summary>
    /// Adds a placeholder for each absent class whose grain is not known, because only the class can name that grain.
    /// A placeholder is never called, so its cursor keeps the events for the class.
    /// </summary>
    public Subscribers WithPlaceholders(QualifiedStreamId stream) => Absent is [] ? this : this with
    {
        Implicit =
        [
            .. Implicit,
            .. Absent.Except(Implicit.Select(one => one.Consumer.Type)).Select(type => new PubSubSubscriptionState(
                GuidId.GetGuidId(new StreamName("absent", $"{type}").Hash), stream, new GrainId(type, PlaceholderKey))),
        ],
    };

    /// <summary>Whether a subscription here takes the place of an earlier one, and so needs its events.</summary>
    public bool Succeeds(Subscribers earlier) => (earlier.Unmapped is not null && Unmapped is null)
        || earlier.Implicit.Except(Implicit).Any(gone =>
            Unmapped is not null || Array.Exists(Implicit, one => one.Consumer.Type == gone.Consumer.Type));
}
