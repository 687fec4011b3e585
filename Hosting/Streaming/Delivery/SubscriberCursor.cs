using Orleans.Raft.Extensions;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>
/// One subscriber's place in a stream. Invariant: it passes an event only when the subscriber has taken it, the filter
/// has left it out, it has become a dead letter, or an operator has given the subscriber up.
/// </summary>
internal sealed class SubscriberCursor(QueueCache cache, OpenStream stream, EventPosition start) : IQueueCacheCursor
{
    private Offer? _offer;
    private Offer? _first;
    private HistoryPage? _page;
    private bool _isLoading;
    private Exception? _error;
    private SubscriberCalls? _calls;

    public OpenStream Stream => stream;

    /// <summary>The first position that the subscriber does not have.</summary>
    public EventPosition Next { get; private set; } = start;

    /// <summary>Empty until the first call, because the agent does not say whom a cursor is for.</summary>
    public Guid Subscription { get; private set; }

    /// <summary>Null until the first call, for the same reason.</summary>
    public GrainId? Subscriber { get; private set; }

    /// <summary>Whether the agent, and not the subscriber, chose the start.</summary>
    public bool HasDefaultStart { get; init; }

    /// <summary>
    /// Whether the subscriber must be called even without an event. It answers with its own position.
    /// </summary>
    public bool MustAsk { get; set; }

    /// <summary>Whether the subscriber has answered the last call with another position.</summary>
    public bool IsTurnedDown { get; set; }

    /// <summary>Whether the subscription has ended, or has another cursor now.</summary>
    public bool IsDisposed { get; private set; }

    public SubscriberCalls Calls => _calls ??= new SubscriberCalls(cache, this);

    public bool IsBehind => MustAsk || _first is not null || _error is not null || Next.Sequence < stream.CachedFrom
        || (stream.Rows is [.., var last] && last.Sequence >= Next.Sequence);

    /// <summary>Whether a token is that of an offer which the subscriber has not taken.</summary>
    public bool HasOpenOffer(StreamSequenceToken token) =>
        _offer is { IsAccepted: false } && ReferenceEquals(_offer.SequenceToken, token);

    /// <summary>
    /// An explicit subscription begins with its token's event, and an implicit one after it. The agent shows which one
    /// this is by passing over a first offer with that token.
    /// </summary>
    public void OfferFirst(StreamSequenceToken token, EventPosition after) =>
        _first = new Offer(this, token, row: null, cache.Serializer) { IfSkipped = after };

    /// <summary>Makes the agent call the subscriber's <c>OnErrorAsync</c> before the next event.</summary>
    public void Fail(Exception error) => _error = error;

    public void Identify(Guid subscription)
    {
        if (Subscription == subscription) return;
        Subscription = subscription;
        if (stream.Stored?.Remove(subscription, out EventPosition stored) == true && HasDefaultStart) Advance(stored);
    }

    public void Advance(EventPosition position)
    {
        if (Next.IsBefore(position)) Next = position;
    }

    /// <summary>Whether no running silo has a subscriber of this stream.</summary>
    public bool IsAbsent(GrainId subscriber) => cache.Subscriptions.IsAbsent(subscriber, stream.Id,
        isImplicit: Array.Exists(stream.Subscribers.Found?.Implicit ?? [], one => one.Consumer == subscriber));

    /// <inheritdoc cref="SubscriberCalls.SendAsync"/>
    public Task SendAsync(IOutgoingGrainCallContext call, Offer offer)
    {
        Subscriber = call.TargetId;
        Identify(((GuidId)call.Request.GetArgument(0)!).Guid);
        if (cache.GivenUp.FindLastRow(call.TargetId, this) is { } last)
            return cache.GivenUp.SkipAsync(call, offer, last);
        return cache.Queue.IsFull ? DrainAsync(call, offer) : Calls.SendAsync(call, offer);
    }

    /// <summary>The rows that are at hand from a row on, beginning with that row.</summary>
    public IEnumerable<QueuedRow> RowsFrom(QueuedRow row)
    {
        List<QueuedRow> rows = row.Sequence >= stream.CachedFrom ? stream.Rows : _page?.Rows ?? [];
        int at = OpenStream.IndexOf(rows, row.Sequence);
        // The page and the cache can each have their own copy of the row.
        return at < rows.Count && rows[at].Sequence == row.Sequence
            ? rows.Skip(at + 1).TakeWhile(next => !stream.Subscribers.Holds(next)).Prepend(row)
            : [row];
    }

    public bool MoveNext()
    {
        if (_offer?.IfSkipped is { } skipped) Advance(skipped);
        bool hasLoss = Next.Sequence > 0 && Next.Sequence <= stream.LostThrough;
        // The agent tries only once to report an error, so a subscriber must have answered just before.
        if (hasLoss && _first is null && HasDefaultStart && _offer is not { IsAccepted: true }) _first = EmptyOffer();
        else if (hasLoss && _first is null) NoteLoss();
        if (_error is not null && _first is null)
        {
            stream.AfterError = Next;
            throw _error;
        }
        (_offer, _first) = (_first ?? NextOffer(), null);
        return _offer is not null;
    }

    public IBatchContainer? GetCurrent(out Exception? exception)
    {
        exception = null;
        return _offer;
    }

    public void Refresh(StreamSequenceToken token)
    {
    }

    /// <summary>Nothing is recorded, because the cursor has not moved.</summary>
    public void RecordDeliveryFailure()
    {
    }

    public void Dispose()
    {
        IsDisposed = true;
        cache.Remove(this);
    }

    /// <summary>Lets the subscriber publish while the queue refuses others.</summary>
    private async Task DrainAsync(IOutgoingGrainCallContext call, Offer offer)
    {
        RequestContext.Set(Publisher.DrainingKey, true);
        await Calls.SendAsync(call, offer);
    }

    private Offer? NextOffer()
    {
        Advance(new EventPosition(cache.Index.Removed.Sequence + 1));
        if (FindRow() is { } row && !stream.Subscribers.Holds(row))
        {
            Advance(new EventPosition(row.Sequence));
            var end = new EventPosition(row.Sequence + 1);
            return new Offer(this, cache.TokenBefore(stream, end), row, cache.Serializer) { IfSkipped = end };
        }
        return MustAsk && !_isLoading ? EmptyOffer() : null;
    }

    private Offer EmptyOffer() => new(this, cache.TokenBefore(stream, Next), row: null, cache.Serializer);

    private void NoteLoss()
    {
        Advance(new EventPosition(stream.LostThrough + 1));
        _error ??= new DataNotAvailableException(
            $"Events of {stream.Name} were removed before this subscriber got them, "
            + "because the streams exceeded MaxRetainedBytes. It continues with the oldest one that is kept.");
    }

    /// <summary>The row that comes next; null if there is none, or if it must first be read from the store.</summary>
    private QueuedRow? FindRow()
    {
        if (_page is { } page)
        {
            if (page.Rows.ElementAtOrDefault(OpenStream.IndexOf(page.Rows, Next.Sequence)) is { } row) return row;
            Advance(new EventPosition(page.Through + 1));
            _page = null;
        }
        if (Next.Sequence >= stream.CachedFrom)
        {
            if (stream.Rows.ElementAtOrDefault(OpenStream.IndexOf(stream.Rows, Next.Sequence)) is { } row) return row;
            Advance(new EventPosition(cache.Index.Read.Sequence + 1));
        }
        else if (!_isLoading)
        {
            _isLoading = true;
            LoadAsync().Ignore();
        }
        return null;
    }

    private async Task LoadAsync()
    {
        try
        {
            _page = await cache.LoadAsync(stream, Next.Sequence, Calls.BatchEvents);
        }
        finally
        {
            _isLoading = false;
        }
    }
}
