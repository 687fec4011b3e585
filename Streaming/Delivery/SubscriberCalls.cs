using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Messaging;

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
    private long _refusedSince;
    private int _refusals;

    private ProviderRuntime Runtime => cache.Queue.Runtime;

    public int BatchEvents { get; private set; } = 4;

    /// <summary>Makes one call. If it throws, the agent waits and calls this again with the same offer.</summary>
    public async Task SendAsync(IOutgoingGrainCallContext call, Offer offer)
    {
        cursor.Identify(((GuidId)call.Request.GetArgument(0)!).Guid);
        (EventBatch batch, EventPosition end) = Fill(offer.Row);
        (offer.SequenceToken, offer.IfSkipped) = (cache.TokenBefore(cursor.Stream, end), null);
        call.Request.SetArgument(2, batch);
        bool asks = cursor.MustAsk;
        cursor.MustAsk = false;
        long began = Runtime.Time.GetTimestamp();
        try
        {
            if (batch.Count > 0) SetContext(offer.Row!.Content.Context);
            await call.Invoke().WaitAsync(cache.CallsEnded);
        }
        catch (Exception failure)
        {
            cursor.MustAsk |= asks;
            if (!cache.Queue.Stopping.IsCancellationRequested)
                await HandleAsync(failure, call.TargetId, offer, batch, end);
            throw;
        }
        (_failingSince, _refusals) = (null, 0);
        // A subscriber that is at another position answers with that, and the agent makes a new cursor.
        if (cursor.IsTurnedDown = call.Result is not null) return;
        offer.IsAccepted = true;
        cursor.Advance(end);
        if (Runtime.Time.GetElapsedTime(began) > CallTime) BatchEvents = Math.Max(1, BatchEvents / 2);
        else if (batch.Count >= BatchEvents) BatchEvents = Math.Min(MostBatchEvents, BatchEvents * 2);
    }

    /// <summary>Whether the subscriber, or something that it called, could not be reached.</summary>
    private static bool IsOutage(Exception? failure) => failure is TimeoutException or OperationCanceledException
        or OrleansMessageRejectionException or SiloUnavailableException or ConnectionFailedException
        or ClientNotAvailableException or GatewayTooBusyException or LimitExceededException
        or UnavailableException or OutcomeUnknownException
        || (failure is not null && IsOutage(failure.InnerException));

    private (EventBatch Batch, EventPosition End) Fill(QueuedRow? first)
    {
        EventPosition end = cursor.Next;
        List<(EventPosition, byte[])> events = [];
        bool isSingle = end.IsBefore(_singlyUntil);
        int bytes = 0;
        foreach (QueuedRow row in first is null || first.Sequence < end.Sequence ? [] : cursor.RowsFrom(first))
        {
            // The agent has applied the filter to the first row only, and one call has one request context.
            if (row != first && (isSingle || cache.HasFilter || events.Count >= BatchEvents || bytes >= MostBatchBytes
                || !row.Content.Context.AsSpan().SequenceEqual(first!.Content.Context))) break;
            byte[][] all = (row.Content.OnlyFor ?? cursor.Subscription) == cursor.Subscription
                ? row.Content.Events
                : [];
            int index = row.Sequence == end.Sequence ? end.Index : 0;
            for (; index < all.Length && !(isSingle && events.Count == 1); index++)
                events.Add((new EventPosition(row.Sequence, index), all[index]));
            end = index < all.Length ? new EventPosition(row.Sequence, index) : new EventPosition(row.Sequence + 1);
            bytes += row.Bytes;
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

    private async Task HandleAsync(Exception failure, GrainId subscriber, Offer offer, EventBatch batch,
        EventPosition end)
    {
        if (_failingSince is null)
            StreamLog.NotDelivered(cache.Queue.Logger, subscriber, cursor.Stream.Name, failure.Message);
        _failingSince ??= Runtime.Time.GetTimestamp();
        // This exception makes the agent end the subscription. A client gets the time to find another gateway first,
        // and a grain throws it only because a client that it has called is gone.
        if (failure is ClientNotAvailableException
            && (!subscriber.IsClient() || Runtime.Time.GetElapsedTime(_failingSince.Value) < cache.ClientTimeout))
            throw new TimeoutException(failure.Message, failure);
        if (IsOutage(failure) || batch.Count == 0) return;
        if (_singlyUntil.IsBefore(end)) _singlyUntil = end;
        if (batch.Count > 1) return;
        if (_refusals++ == 0) _refusedSince = Runtime.Time.GetTimestamp();
        if (_refusals < LeastRefusals || Runtime.Time.GetElapsedTime(_refusedSince) < cache.Queue.Options.DeadLetterAfter)
            return;

        (EventPosition position, byte[] refused) = batch.First;
        EventRow alone = offer.Row!.Content with { Events = [refused], OnlyFor = cursor.Subscription };
        await cache.Queue.SetAsideAsync(
            position, cursor.Subscription, $"{cursor.Stream.Name}", $"{subscriber}", alone.Encode(), failure);
        (_failingSince, _refusals) = (null, 0);
        cursor.Advance(end);
    }
}
