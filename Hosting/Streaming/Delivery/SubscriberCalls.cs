using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>Fills the agent's calls to one subscriber with events, and acts on their outcomes.</summary>
internal sealed class SubscriberCalls(QueueCache cache, SubscriberCursor cursor)
{
    private const int MostBatchEvents = 256;
    private const int MostBatchBytes = 256 << 10;
    private const int LeastRefusals = 3;

    /// <summary>Calls get more events while they are quicker than this, and fewer when they are slower.</summary>
    private static readonly TimeSpan CallTime = TimeSpan.FromMilliseconds(200);

    // After a refusal, events go one by one up to here, to find the one that is refused.
    private EventPosition _singlyUntil;
    private long? _failingSince;
    private DateTimeOffset _refusedSince;
    private int _refusals;
    private bool _wasAbsent;

    // The rows up to here were in the queue while the last dead letter was refused, and have waited for it.
    private long _waitedThrough;

    private ProviderRuntime Runtime => cache.Queue.Runtime;

    public int BatchEvents { get; private set; } = 4;

    /// <summary>Serves one call of the agent. If it throws, the agent waits and calls this again with the same offer.
    /// </summary>
    public async Task SendAsync(IOutgoingGrainCallContext call, Offer offer)
    {
        cursor.Identify(((GuidId)call.Request.GetArgument(0)!).Guid);
        // The agent repeats a failed call even after its subscriber was given up.
        bool isGivenUp = _wasAbsent && cursor.IsDisposed;
        // After a dead letter, a call without events moves the subscriber past it. That also ends the agent's backoff.
        if (!isGivenUp && (await TrySendAsync(call, offer, offer.Row) || await TrySendAsync(call, offer, first: null)))
            return;
        // The subscriber refuses even that, as a grain does whose activation fails. Its next event is offered anyway.
        (call.Result, offer.IsAccepted, cursor.MustAsk) = (null, true, false);
    }

    /// <returns>False if the call was refused and is given up. Its event has then become a dead letter.</returns>
    private async Task<bool> TrySendAsync(IOutgoingGrainCallContext call, Offer offer, QueuedRow? first)
    {
        (EventBatch batch, EventPosition end) = Fill(first);
        (offer.SequenceToken, offer.IfSkipped) = (cache.TokenBefore(cursor.Stream, end), null);
        call.Request.SetArgument(2, batch);
        bool asks = cursor.MustAsk;
        cursor.MustAsk = false;
        long began = Runtime.Time.GetTimestamp();
        try
        {
            if (cursor.Subscription != Subscribers.StandIn) RequirePresent(call.TargetId, batch);
            if (batch.Count > 0) SetContext(first!.Content.Context);
            if (cursor.Subscription != Subscribers.StandIn) await call.Invoke().WaitAsync(cache.CallsEnded);
            else call.Result = batch.Count == 0 ? null : throw WhyUnmapped();
        }
        catch (Exception failure)
        {
            cursor.MustAsk |= asks;
            if (cache.Queue.Stopping.IsCancellationRequested || cursor.IsDisposed
                || !await HandleAsync(failure, call.TargetId, first, batch, end)) throw;
            return false;
        }
        (_failingSince, _refusals) = (null, 0);
        // A subscriber that is at another position answers with that, and the agent makes a new cursor.
        if (cursor.IsTurnedDown = call.Result is not null) return true;
        if (batch.Count > 0) await SettleAsync(first!.Content);
        offer.IsAccepted = true;
        cursor.Advance(end);
        if (Runtime.Time.GetElapsedTime(began) > CallTime) BatchEvents = Math.Max(1, BatchEvents / 2);
        else if (batch.Count >= BatchEvents) BatchEvents = Math.Min(MostBatchEvents, BatchEvents * 2);
        return true;
    }

    /// <summary>Makes an outage of a class that no silo has. Orleans' own exception would count as a refusal.</summary>
    private void RequirePresent(GrainId subscriber, EventBatch batch)
    {
        OpenStream stream = cursor.Stream;
        bool isImplicit = Array.Exists(stream.Subscribers.Found?.Implicit ?? [], one => one.Consumer == subscriber);
        if (!(isImplicit || batch.HasChanges) || !cache.Subscriptions.IsAbsent(subscriber, stream.Id, isImplicit))
            return;
        _wasAbsent = true;
        throw new TimeoutException("No running silo has its class. If the class is gone for good, run: "
            + cache.Queue.CommandToGiveUp($"{subscriber.Type}", isAbsent: true));
    }

    /// <summary>A stand-in that is about to be replaced must not make dead letters.</summary>
    private Exception WhyUnmapped() => cursor.Stream.Subscribers.Found?.Unmapped is { } unmapped
        ? new InvalidOperationException(unmapped.Reason)
        : new TimeoutException("The implicit subscribers are being added.");

    private (EventBatch Batch, EventPosition End) Fill(QueuedRow? first)
    {
        EventPosition end = cursor.Next;
        List<(EventPosition, byte[])> events = [];
        bool isSingle = end.IsBefore(_singlyUntil);
        int bytes = 0;
        foreach (QueuedRow row in first is null || first.Sequence < end.Sequence ? [] : cursor.RowsFrom(first))
        {
            // The cache and a page from the store hold the same row as different objects.
            bool isLater = row.Sequence != first!.Sequence;
            // A dead letter that is sent again gets a call of its own, whose outcome decides whether it stays.
            if (isLater && (row.Content.CarriesLetter || first.Content.CarriesLetter)) break;
            // The agent has applied the filter to the first row only, and one call has one request context.
            if (isLater && (isSingle || cache.HasFilter || events.Count >= BatchEvents || bytes >= MostBatchBytes
                || !row.Content.Context.AsSpan().SequenceEqual(first.Content.Context))) break;
            byte[][] all = (row.Content.OnlyFor ?? cursor.Subscription) == cursor.Subscription
                ? row.Content.Events
                : [];
            int index = row.Sequence == end.Sequence ? end.Index : 0;
            for (; index < all.Length && !(isSingle && events.Count == 1); index++)
                events.Add((new EventPosition(row.Sequence, index), all[index]));
            end = index < all.Length ? new EventPosition(row.Sequence, index) : new EventPosition(row.Sequence + 1);
            // The subscriber reads such a state itself, and it may be very large.
            bytes += all is [var only] && FeedEvent.LacksValueIn(only) ? MostBatchBytes : row.Bytes;
        }
        var batch = new EventBatch(cache.TokenBefore(cursor.Stream, end), cache.Serializer);
        foreach ((EventPosition position, byte[] content) in events) batch.Add(position, content);
        return (batch, end);
    }

    private void SetContext(byte[] context)
    {
        if (context.Length == 0) return;
        foreach ((string key, object value) in cache.Serializer.Deserialize<Dictionary<string, object>>(context)!)
            RequestContext.Set(key, value);
    }

    /// <summary>Notes a failed call, and returns whether it is given up. It then has at most one event.</summary>
    private bool IsGivenUp(Exception failure, GrainId subscriber, QueuedRow? first, EventBatch batch, EventPosition end)
    {
        if (_failingSince is null)
            StreamLog.NotDelivered(cache.Queue.Logger, subscriber, cursor.Stream.Name, failure.Message);
        _failingSince ??= Runtime.Time.GetTimestamp();
        // This exception makes the agent end the subscription. A client gets the time to find another gateway first,
        // and a grain throws it only because a client that it has called is gone.
        if (failure is ClientNotAvailableException
            && (!subscriber.IsClient() || Runtime.Time.GetElapsedTime(_failingSince.Value) < cache.ClientTimeout))
            throw new TimeoutException(failure.Message, failure);
        if (failure is ClientNotAvailableException)
        {
            StreamLog.Dropped(cache.Queue.Logger, subscriber, cursor.Stream.Name);
            StreamMetrics.CountDroppedSubscriber(cache.Queue);
        }
        // The exception of a failed activation has not been judged on the subscriber's host.
        if (Outages.IsKnown(failure) || SubscriberFailures.AskApplication(cache.Queue.Publisher, failure) == true)
        {
            _waitedThrough = 0;
            return false;
        }
        if (batch.Count == 0) return true;
        if (_singlyUntil.IsBefore(end)) _singlyUntil = end;
        if (batch.Count > 1) return false;
        DateTimeOffset now = Runtime.Now;
        if (_refusals++ == 0)
        {
            // The producer's clock may be ahead.
            DateTimeOffset published = first!.Content.Published < now ? first.Content.Published : now;
            if (first.Sequence > _waitedThrough) _refusedSince = now;
            else if (published > _refusedSince) _refusedSince = published;
        }
        return _refusals >= LeastRefusals && now - _refusedSince >= cache.Queue.Options.DeadLetterAfter;
    }

    /// <returns>True if the call is given up.</returns>
    private async Task<bool> HandleAsync(
        Exception failure, GrainId subscriber, QueuedRow? first, EventBatch batch, EventPosition end)
    {
        if (!IsGivenUp(failure, subscriber, first, batch, end)) return false;
        if (batch.Count == 0)
        {
            cursor.Advance(end);
            return true;
        }
        (EventPosition position, byte[] refused) = batch.First;
        EventRow alone = first!.Content with { Events = [refused], OnlyFor = cursor.Subscription, AsksAll = false };
        await cache.Queue.SetAsideAsync(
            position, cursor.Subscription, $"{cursor.Stream.Name}", $"{subscriber}", alone.Encode(), failure);
        await SettleAsync(first.Content);
        (_failingSince, _refusals, _waitedThrough) = (null, 0, cache.Index.Read.Sequence);
        cursor.Advance(end);
        return true;
    }

    /// <summary>Deletes the dead letter that a row has carried, if it has. The subscriber will not take the row again.
    /// </summary>
    private async Task SettleAsync(EventRow row)
    {
        while (row.CarriesLetter)
        {
            try
            {
                await new ResentLetters(cache.Queue.Store, cache.Queue.Keys).SettleAsync(row, cache.CallsEnded);
                return;
            }
            catch (KeyValueException failure)
            {
                StreamLog.Paused(cache.Queue.Logger, $"A subscriber of {cursor.Stream.Name}", failure.Message, null);
                await Runtime.DelayAsync(TimeSpan.FromSeconds(1), cache.Queue.Stopping);
            }
        }
    }
}
