using Orleans.Raft.Extensions;

namespace Orleans.Raft.Streaming;

/// <summary>What the reader knows of a stream's subscribers. <see cref="SubscriberLookups"/> keeps it.</summary>
internal sealed class SubscriberList
{
    /// <summary>The last lookup's answer; null before the first.</summary>
    public Subscribers? Found { get; set; }

    /// <summary>The last answer that the agent has got completely.</summary>
    public Subscribers Applied { get; set; } = Subscribers.None;

    /// <summary>The era in which the last lookup began; null if its answer covers only the rows before it.</summary>
    public object? Era { get; set; }

    /// <summary>The timestamp at which the last lookup began.</summary>
    public long Began { get; set; }

    /// <summary>The first position that waits for the lookup that has begun.</summary>
    public EventPosition? Checking { get; set; }

    /// <summary>The first position that needs a lookup which has not begun.</summary>
    public EventPosition? Unchecked { get; set; }

    /// <summary>Whether a lookup is queued, running or waiting to be repeated.</summary>
    public bool IsDue { get; set; }

    public int Failures { get; set; }

    /// <summary>
    /// Invariant: no event from here on is delivered or given up, because its subscribers are unknown.
    /// </summary>
    public EventPosition? HeldFrom => Unchecked is { } next ? EventPosition.Earlier(Checking, next) : Checking;

    public bool Holds(QueuedRow row) => HeldFrom?.Sequence <= row.Sequence;
}
