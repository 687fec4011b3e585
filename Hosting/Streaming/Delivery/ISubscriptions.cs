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

    public static Subscribers None { get; } = new([], []);

    /// <summary>Why the implicit subscribers cannot be named, and their stand-in, which refuses every event.</summary>
    public (string Reason, PubSubSubscriptionState StandIn)? Unmapped { get; init; }

    public IEnumerable<PubSubSubscriptionState> All =>
        Explicit.Concat(Implicit).Concat(Unmapped is { } unmapped ? [unmapped.StandIn] : []);
}
