using Orleans.Raft.Extensions;

namespace Orleans.Raft.Streaming;

/// <summary>A stream that has subscribers' cursors, or events that Orleans' agent does not know of yet.</summary>
/// <param name="cachedFrom">The first sequence number that has not been read from the queue.</param>
internal sealed class OpenStream(StreamName name, long cachedFrom)
{
    // The first position that the agent has not been told of, and the one that it was told of last. The second counts
    // until the agent asks for more, which it does only when it has made the cursors for all subscribers.
    private EventPosition? _untold;
    private EventPosition? _told;

    // For each of those two: whether a row without events has come, which asks for the subscribers' positions.
    private bool _hasUntoldQuestion;
    private bool _hasToldQuestion;

    // The first position of the cursors that were disposed while they were behind, since the last one was made.
    private EventPosition? _abandoned;

    public StreamName Name => name;

    public StreamId Id { get; } = name.ToId();

    /// <summary>Invariant: these are all the stream's rows from <see cref="CachedFrom"/> on, in order.</summary>
    public List<QueuedRow> Rows { get; } = [];

    public long CachedFrom { get; private set; } = cachedFrom;

    public long CachedBytes { get; private set; }

    public List<SubscriberCursor> Cursors { get; } = [];

    public SubscriberList Subscribers { get; } = new();

    /// <summary>The positions that an earlier reader stored for subscriptions, until their cursors have taken them.
    /// </summary>
    public Dictionary<Guid, EventPosition>? Stored { get; private set; }

    /// <summary>The last undelivered row that a reader of 0.7.0 has removed; 0 once all have been told.</summary>
    public long LostThrough { get; private set; }

    /// <summary>The token with which the agent was told of the stream last.</summary>
    public StreamToken? Notice { get; private set; }

    /// <summary>
    /// The position of a cursor that has just thrown an error. The agent replaces it in the same turn.
    /// </summary>
    public EventPosition? AfterError { get; set; }

    /// <summary>Whether cursors that the agent makes now must call their subscribers even without an event.</summary>
    public bool AsksNewCursors => _hasToldQuestion;

    /// <summary>Where a cursor begins that the agent makes now; null if the agent knows of all events.</summary>
    public EventPosition? Unclaimed => Earlier(Earlier(_untold, _told), Subscribers.HeldFrom);

    /// <summary>The first position that some subscriber may lack; null if all have everything.</summary>
    public EventPosition? FirstUndelivered => Cursors.Where(cursor => cursor.IsBehind)
        .Aggregate(Unclaimed, (EventPosition? first, SubscriberCursor cursor) => EventPosition.Earlier(
        first, cursor.Next));

    /// <summary>The subscriber that is furthest behind; null if none is, or if it has not been called yet.</summary>
    public GrainId? Slowest =>
        Cursors.Where(cursor => cursor.IsBehind).MinBy(cursor => cursor.Next.Sequence)?.Subscriber;

    public void Add(QueuedRow row)
    {
        _untold ??= new EventPosition(row.Sequence);
        if (row.Content.Events.Length == 0)
        {
            Ask(row.Content.AsksAll);
            return;
        }
        Rows.Add(row);
        CachedBytes += row.Bytes;
    }

    public void Add(SubscriberCursor cursor)
    {
        Cursors.Add(cursor);
        _abandoned = null;
    }

    /// <summary>
    /// Returns true if the agent must be told of the stream again. It also disposes all cursors when it forgets a
    /// stream
    /// that seems idle, or loses a registration, and then the subscribers still need their events.
    /// </summary>
    public bool Remove(SubscriberCursor cursor)
    {
        if (!Cursors.Remove(cursor)) return false;
        // The agent has just made the cursor that replaces one whose subscriber is at another position.
        if (cursor.IsTurnedDown && Cursors is [.., { HasDefaultStart: false } next] && next.Subscription == Guid.Empty)
            next.Identify(cursor.Subscription);
        else if (cursor.IsBehind) _abandoned = EventPosition.Earlier(_abandoned, cursor.Next);
        if (Cursors.Count > 0 || _abandoned is not { } abandoned) return false;
        (_untold, _abandoned) = (EventPosition.Earlier(_untold, abandoned), null);
        return true;
    }

    /// <summary>Takes over what an earlier reader left undelivered.</summary>
    public void Adopt(WaitingStream waiting)
    {
        _untold = EventPosition.Earlier(_untold, waiting.From);
        Stored = waiting.Ahead.DistinctBy(subscription => subscription.Id).ToDictionary();
        LostThrough = Math.Max(LostThrough, waiting.LostThrough);
        Ask(all: true);
    }

    /// <summary>Returns the token with which the agent starts the cursors of a stream that is new to it.</summary>
    public StreamToken Tell(string provider, long nextSequence)
    {
        (_told, _untold) = (Earlier(_untold, Subscribers.HeldFrom), null);
        (_hasToldQuestion, _hasUntoldQuestion) = (_hasUntoldQuestion, false);
        return Notice = StreamToken.Before(provider, name, _told ?? new EventPosition(nextSequence));
    }

    /// <summary>Ends a hold. If the agent lacks the stream, it has yet to make the new subscribers' cursors.</summary>
    public void Release(EventPosition held) => _untold = EventPosition.Earlier(_untold, held);

    /// <summary>Makes the cursors of the next notice call their subscribers, which may want to rewind.</summary>
    public void AskNewCursors() => Ask(all: false);

    public void NoteClaimed() => (_told, _hasToldQuestion) = (null, false);

    public WaitingStream Describe(EventPosition from) => new(name, from, LostThrough, [.. Cursors
        .Where(cursor => cursor.Subscription != Guid.Empty).Select(cursor => (cursor.Subscription, cursor.Next))
        .Concat(Stored?.Select(stored => (stored.Key, stored.Value)) ?? [])
        .Where(known => from.IsBefore(known.Item2))]);

    /// <summary>Drops the cached rows before a sequence number.</summary>
    public void Forget(long before)
    {
        int count = IndexOf(Rows, before);
        if (count == 0) return;
        CachedFrom = Rows[count - 1].Sequence + 1;
        for (int i = 0; i < count; i++) CachedBytes -= Rows[i].Bytes;
        Rows.RemoveRange(0, count);
    }

    public void NoteDelivered() => (Stored, LostThrough, _abandoned) = (null, 0, null);

    /// <summary>Empties the cache, because reading goes on at another row.</summary>
    public void Restart(long sequence)
    {
        Forget(long.MaxValue);
        CachedFrom = sequence;
    }

    /// <summary>The index of the first row that has at least a sequence number.</summary>
    public static int IndexOf(List<QueuedRow> rows, long sequence)
    {
        int low = 0, high = rows.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (rows[middle].Sequence < sequence) low = middle + 1;
            else high = middle;
        }
        return low;
    }

    private static EventPosition? Earlier(EventPosition? one, EventPosition? other) =>
        other is { } given ? EventPosition.Earlier(one, given) : one;

    private void Ask(bool all)
    {
        _hasUntoldQuestion = true;
        if (all) Cursors.ForEach(cursor => cursor.MustAsk = true);
    }
}
