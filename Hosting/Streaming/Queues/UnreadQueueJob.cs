using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Shows a provider's queues that nobody reads: in the health of jobs, and in the metric of the lag. The health also
/// shows a queue that a subscriber holds back.
/// </summary>
internal sealed class UnreadQueueJob(Publisher publisher)
    : Job($"queues-{publisher.Provider}", TimeSpan.FromSeconds(5)), IDisposable
{
    private (QueueContext Queue, QueueWatch Watch)[]? _queues;

    public override async Task RunAsync(CancellationToken token)
    {
        Queues all = await publisher.GetQueuesAsync().WaitAsync(token);
        _queues ??= [.. all.Keys.Select((keys, number) => (new QueueContext(publisher, all, number, token),
            new QueueWatch(new(publisher.Store, publisher.Runtime), keys, publisher.Options.CheckpointInterval)))];
        List<int> unread = [];
        List<QueueHold> holds = [];
        foreach ((QueueContext queue, QueueWatch watch) in _queues)
        {
            DateTimeOffset? oldest = await watch.FindUnreadAsync(token);
            StreamMetrics.NoteUnread(queue, oldest);
            if (oldest is not null) unread.Add(queue.Number);
            if (await QueueHold.ReadAsync(queue.Store, queue.Keys, Consistency.Stale, token) is { } hold)
                holds.Add(hold);
        }
        if (holds.MaxBy(hold => hold.Refused) is { } worst) throw new InvalidOperationException(worst.Reason);
        if (unread is []) return;
        throw new InvalidOperationException($"No silo reads the new events of the streams '{publisher.Provider}' in "
            + $"these queues: {string.Join(", ", unread)}. See 'kv streams', and check the provider's queue balancer.");
    }

    public void Dispose()
    {
        foreach ((QueueContext queue, _) in _queues ?? []) StreamMetrics.NoteUnread(queue, oldest: null);
    }
}
