using Orleans.Raft.Extensions;
using Orleans.Serialization;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>
/// What a cursor gives to Orleans' agent. The agent applies the stream filter to it and calls the subscriber with it.
/// It never leaves the silo: <see cref="DeliveryFilter"/> replaces it with the events that are due at that moment.
/// </summary>
/// <param name="row">The next row; null if the call is needed for another reason than an event.</param>
internal sealed class Offer(SubscriberCursor cursor, StreamSequenceToken token, QueuedRow? row, Serializer serializer)
    : IBatchContainer
{
    public const string HasNoEvent = "This call has no event, so no filter applies to it.";

    public SubscriberCursor Cursor => cursor;

    public QueuedRow? Row => row;

    public StreamId StreamId => cursor.Stream.Id;

    /// <summary>After a call, the agent expects the subscriber to be at this token.</summary>
    public StreamSequenceToken SequenceToken { get; set; } = token;

    /// <summary>Where the cursor goes on if the agent passes over this offer without a call.</summary>
    public EventPosition? IfSkipped { get; set; }

    public bool IsAccepted { get; set; }

    /// <remarks>The agent makes the call if this throws, so no filter can hold back an offer without events, or one of a feed.</remarks>
    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>() =>
        row is null || Array.Exists(row.Content.Events, bytes => FeedEvent.Is(bytes))
            ? throw new InvalidOperationException(HasNoEvent)
            : row.Content.Events.Select(bytes => Tuple.Create((T)serializer.Deserialize<object>(bytes)!, SequenceToken));

    public bool ImportRequestContext() => false;
}

/// <summary>Tells Orleans' agent that a stream's cursors have work.</summary>
internal sealed record Notice(StreamId StreamId, StreamSequenceToken SequenceToken) : IBatchContainer
{
    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>() => [];

    public bool ImportRequestContext() => false;
}
