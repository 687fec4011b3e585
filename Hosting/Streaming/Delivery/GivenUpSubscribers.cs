using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>Moves the subscribers that an operator has given up past their events.</summary>
internal sealed class GivenUpSubscribers(QueueContext queue)
{
    public GiveUpOrder[] Orders { get; set; } = [];

    /// <summary>The losses that the reader's record does not have yet.</summary>
    public int UnstoredLosses { get; set; }

    public static bool Names(GiveUpOrder order, GrainId subscriber) =>
        order.Subscriber == $"{subscriber.Type}" || order.Subscriber == $"{subscriber}";

    /// <summary>The last row that a subscriber is not to get; null if no order applies at its position.</summary>
    public long? FindLastRow(GrainId subscriber, SubscriberCursor cursor) => Orders is []
        ? null
        : Orders.Where(order => cursor.Next.Sequence <= order.Through && Names(order, subscriber)
                && (!order.OnlyAbsent || cursor.IsAbsent(subscriber)))
            .Max(order => (long?)order.Through);

    /// <summary>Serves a call of the agent without its events. The call ends even if the subscriber is down.</summary>
    public async Task SkipAsync(IOutgoingGrainCallContext call, Offer offer, long through)
    {
        SubscriberCursor cursor = offer.Cursor;
        bool loses = offer.Row?.Sequence >= cursor.Next.Sequence;
        if (loses)
        {
            cursor.Advance(new EventPosition(through + 1));
            UnstoredLosses++;
            StreamLog.Lost(queue.Logger, queue.Name, cursor.Stream.Name);
            StreamMetrics.CountLoss(queue);
        }
        try
        {
            // The call has no events now, and tells the subscriber its new position.
            await cursor.Calls.SendAsync(call, offer);
        }
        catch (Exception failure) when (failure is not ClientNotAvailableException && Outages.IsKnown(failure)
            && !queue.Stopping.IsCancellationRequested)
        {
            (call.Result, offer.IsAccepted, cursor.MustAsk) = (null, true, false);
            return;
        }
        if (!loses || !offer.IsAccepted) return;
        cursor.Fail(new DataNotAvailableException($"Events of {cursor.Stream.Name} were dropped for this subscriber, "
            + "because an operator has given it up. It continues with the later events."));
    }
}
