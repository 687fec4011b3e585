using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Orleans.Raft.Streaming;

/// <summary>The metrics of the queues that this process reads, and the lag of those that nobody reads.</summary>
internal static class StreamMetrics
{
    private static readonly ConcurrentDictionary<QueueContext, (DateTimeOffset? Oldest, int Waiting)> s_queues = [];
    private static readonly ConcurrentDictionary<QueueContext, DateTimeOffset?> s_unread = [];
    private static readonly Meter s_meter = CreateMeter();
    private static readonly Counter<long> s_deadLetters = s_meter.CreateCounter<long>("raft.stream_dead_letters",
        "{event}", "Events that became dead letters.");
    private static readonly Counter<long> s_losses = s_meter.CreateCounter<long>("raft.stream_losses", "{loss}",
        "How often a subscriber that was given up lost events of a stream.");
    private static readonly Counter<long> s_droppedSubscribers =
        s_meter.CreateCounter<long>("raft.stream_dropped_subscribers", "{subscriber}",
            "Subscriptions that ended with undelivered events, because their client was gone.");

    /// <param name="oldest">When the oldest undelivered event was published; null if there is none.</param>
    public static void Note(QueueContext queue, DateTimeOffset? oldest, int waiting)
    {
        s_queues[queue] = (oldest, waiting);
        // Adding 0 creates the series, so that Prometheus sees the first dead letter or loss as a rise.
        foreach (Counter<long> counter in (ReadOnlySpan<Counter<long>>)[s_deadLetters, s_losses, s_droppedSubscribers])
            if (counter.Enabled) counter.Add(0, TagsOf(queue));
    }

    /// <param name="oldest">Null if the queue has a reader, or nothing to read.</param>
    public static void NoteUnread(QueueContext queue, DateTimeOffset? oldest)
    {
        if (oldest is null) s_unread.TryRemove(queue, out _);
        else s_unread[queue] = oldest;
    }

    public static void Forget(QueueContext queue) => s_queues.TryRemove(queue, out _);

    public static void CountDeadLetter(QueueContext queue) => s_deadLetters.Add(1, TagsOf(queue));

    public static void CountLoss(QueueContext queue) => s_losses.Add(1, TagsOf(queue));

    public static void CountDroppedSubscriber(QueueContext queue) => s_droppedSubscribers.Add(1, TagsOf(queue));

    private static Meter CreateMeter()
    {
        var meter = new Meter("Orleans.Raft");
        meter.CreateObservableGauge("raft.stream_lag_seconds", () => s_queues
            .Select(queue => KeyValuePair.Create(queue.Key, queue.Value.Oldest)).Concat(s_unread)
            .GroupBy(queue => (queue.Key.Publisher, queue.Key.Number), (_, same) => new Measurement<double>(
                Math.Max(0, same.Max(queue => queue.Key.Runtime.Now - queue.Value)?.TotalSeconds ?? 0),
                TagsOf(same.First().Key))), "s",
            "The age of the oldest event that was undelivered at the last checkpoint.");
        meter.CreateObservableGauge("raft.stream_waiting_streams",
            () => s_queues.Select(queue => new Measurement<long>(queue.Value.Waiting, TagsOf(queue.Key))), "{stream}",
            "Streams that had undelivered events at the last checkpoint.");
        return meter;
    }

    private static KeyValuePair<string, object?>[] TagsOf(QueueContext queue) =>
        [new("provider", queue.Publisher.Provider), new("queue", queue.Number)];
}
