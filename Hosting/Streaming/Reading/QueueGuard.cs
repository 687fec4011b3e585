using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Looks after a queue whose streams wait for subscribers. It keeps the queue's <see cref="QueueHold"/>, and passes on
/// the orders to give up a subscriber. It runs beside the reader, because measuring the store's room can take seconds.
/// </summary>
internal sealed class QueueGuard(QueueCache cache)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly QueueContext _queue = cache.Queue;
    private readonly QueueBacklog _backlog = new(cache.Queue, cache.Index);
    private readonly Signal _due = new(cache.Queue.Runtime.Time);
    private (ReaderRecord Record, bool IsPaused)? _latest;

    // What the queue's row says; null while that is unknown.
    private (QueueHold? Hold, long At)? _written;

    /// <param name="isPaused">Whether the reader has stopped reading, because too many streams wait.</param>
    public void Note(ReaderRecord record, bool isPaused)
    {
        _latest = (record, isPaused);
        if (record.Waiting.Length > 0 || _written is not { Hold: null } || cache.GivenUp.Orders.Length > 0) _due.Set();
    }

    /// <summary>Runs until the reader stops.</summary>
    public async Task RunAsync()
    {
        while (!_queue.Stopping.IsCancellationRequested)
        {
            try
            {
                await _due.WaitAsync(TimeSpan.FromHours(1), _queue.Stopping);
                if (_latest is not var (record, isPaused)) continue;
                await PassOnOrdersAsync();
                await WriteAsync(record.Waiting is [] ? null : await JudgeAsync(record, isPaused));
            }
#pragma warning disable CA1031 // Nothing else would keep the queue from filling the store, so the guard must continue.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                if (_queue.Stopping.IsCancellationRequested) return;
                StreamLog.Paused(_queue.Logger, $"The guard of {_queue.Name}", failure.Message,
                    failure is KeyValueException ? null : failure);
                await _queue.Runtime.DelayAsync(Pause, _queue.Stopping).ConfigureAwait(
                    ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
                _due.Set();
            }
        }
    }

    /// <summary>An order that is carried out is deleted, so that its subscriber can rewind later.</summary>
    private async Task PassOnOrdersAsync()
    {
        List<GiveUpOrder> open = [];
        await foreach (KeyValueEntry row in
            _queue.Store.ScanAsync(KeyRange.Prefix(_queue.Keys.GivenUp), default, _queue.Stopping))
        {
            var order = GiveUpOrder.Decode(row.Key, row.Value);
            if (IsOpen(order, _latest!.Value.Record)) open.Add(order);
            else await _queue.Store.Transaction().RequireValue(row.Key, row.Value).Delete(row.Key)
                .CommitAsync(_queue.Stopping);
        }
        cache.GivenUp.Orders = [.. open];
    }

    private bool IsOpen(GiveUpOrder order, ReaderRecord record) => record.Indexed.Sequence < order.Through
        || Array.Exists(record.Waiting, waiting => waiting.From.Sequence <= order.Through
            && (cache.Find(waiting.Stream)?.Subscribers.Found?.All
                .Any(one => GivenUpSubscribers.Names(order, one.Consumer)) ?? true));

    private async Task<QueueHold?> JudgeAsync(ReaderRecord record, bool isPaused)
    {
        if (isPaused && await _backlog.CountUnreadAsync()) _due.Set();
        long bytes = await _backlog.MeasureAsync(record.FirstUndelivered);
        RefusedEvents refused = await _backlog.JudgeAsync(bytes);
        StreamName oldest = record.Waiting.MinBy(waiting => waiting.From.Sequence)!.Stream;
        GrainType? absent = FindAbsentClass(cache.Find(oldest));
        string? state = refused != RefusedEvents.None
            ? "refuses events, because its undelivered ones take more than the room that the store has left"
            : isPaused ? "has paused, because too many of its streams wait"
            : bytes > _queue.MostRetainedBytes ? "exceeds its share of MaxRetainedBytes with undelivered events"
            : absent is not null ? "keeps events"
            : null;
        if (state is null) return null;
        string cause = absent is null
            ? NameCause(oldest, isPaused)
            : $"No running silo has the subscriber '{absent}' of {oldest}. Deploy its class again, or give it up with: "
                + _queue.CommandToGiveUp($"{absent}", isAbsent: true);
        return new QueueHold(refused, $"{_queue.Name} {state}. {cause}");
    }

    private GrainType? FindAbsentClass(OpenStream? stream) => stream?.Slowest is { } subscriber
        && stream.Subscribers.Found?.Implicit.Any(one => one.Consumer == subscriber) == true
        && cache.Subscriptions.IsAbsent(subscriber, stream.Id, isImplicit: true)
            ? subscriber.Type
            : default(GrainType?);

    /// <param name="areMany">Whether so many streams wait that the command should name the subscriber's class.</param>
    private string NameCause(StreamName stream, bool areMany) => cache.Find(stream)?.Slowest is { } subscriber
        ? $"The subscriber {subscriber} of {stream} holds it back. Fix that subscriber, or drop its events with: "
            + _queue.CommandToGiveUp(areMany ? $"{subscriber.Type}" : $"{subscriber}")
        : $"The stream {stream} holds it back. The log of the queue's silo says why.";

    private async Task WriteAsync(QueueHold? hold)
    {
        TimeProvider time = _queue.Runtime.Time;
        _queue.IsFull = hold is { Refused: not RefusedEvents.None };
        if (_written is var (old, at) && old == hold && (hold is null || time.GetElapsedTime(at) < QueueHold.Life / 6))
            return;
        _written = null;
        StoreTransaction write = _queue.Store.Transaction().UseReserve();
        if (hold is null) write.Delete(_queue.Keys.Hold);
        else write.Put(_queue.Keys.Hold, hold.Encode(), QueueHold.Life);
        await write.CommitAsync(_queue.Stopping);
        _written = (hold, time.GetTimestamp());
    }
}
