using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>
/// The loop of one queue. In turn it moves the outbox, reads new rows, stores its progress and applies the retention.
/// It never waits for a subscriber.
/// </summary>
/// <remarks>
/// The terms of this project:
/// <list type="bullet">
/// <item>Agent: Orleans' pulling agent, one for each queue. It makes the calls.</item>
/// <item>Lookup: one read of a stream's subscriptions. The stream's new events are held until it has ended.</item>
/// <item>Era: a time in which the silos stay the same, and all write a row before they change a subscription.</item>
/// <item>Notice: what the agent is told instead of events, namely that a stream's cursors have work.</item>
/// <item>Offer: what a cursor gives the agent for one call. An empty one asks the subscriber for its position.</item>
/// <item>Queue segment: the rows between two checkpoints. They are indexed together, and removed together.</item>
/// </list>
/// </remarks>
internal sealed class QueueReader : IDisposable
{
    private const int PageRows = 512;
    private const int PageBytes = 1 << 20;

    /// <summary>With so many rows in a page, reading again at once costs less than a watch that sends each row too.
    /// </summary>
    private const int BusyRows = 8;

    /// <summary>Each waiting stream takes memory and a part of the record, so reading pauses at this many.</summary>
    private const int MostWaitingStreams = 10_000;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(4);

    private readonly QueueContext _queue;
    private readonly QueueCache _cache;
    private readonly QueueIndex _index;
    private readonly ReaderFence _fence;
    private readonly OutboxMover _outbox;
    private readonly Retention _retention;
    private readonly QueueGuard _guard;
    private readonly Doorbell _bell;
    private ReaderRecord? _record;
    private long _checkpointed;

    // How many more times the queue is polled before the reader waits for its watch again.
    private int _polls;
    private bool _hasBacklog;
    private (long Sequence, DateTimeOffset? Published) _oldest;

    public QueueReader(QueueCache cache, string silo)
    {
        (_queue, _cache, _index) = (cache.Queue, cache, cache.Index);
        _fence = new ReaderFence(_queue, silo);
        _checkpointed = _queue.Runtime.Time.GetTimestamp();
        _outbox = new OutboxMover(_queue, _fence);
        _retention = new Retention(_queue, _index);
        _guard = new QueueGuard(cache);
        _bell = new Doorbell(_queue, _queue.Events.Range);
    }

    /// <summary>How long until the next checkpoint; null if there is nothing to store.</summary>
    private TimeSpan? UntilCheckpoint => _cache.IsIdle && _index.Read == _record!.Indexed && _record.Waiting.Length == 0
        ? null
        : _queue.Options.CheckpointInterval - _queue.Runtime.Time.GetElapsedTime(_checkpointed);

    private bool IsPaused => _record!.Waiting.Length >= MostWaitingStreams;

    /// <summary>Runs until the reader stops.</summary>
    public async Task RunAsync()
    {
        Task guarding = _guard.RunAsync();
        while (!_queue.Stopping.IsCancellationRequested)
        {
            try
            {
                await TakeAsync();
                while (true) await StepAsync();
            }
#pragma warning disable CA1031 // Orleans starts no other reader for the queue, so this one must go on.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                if (_queue.Stopping.IsCancellationRequested) break;
                StreamLog.Paused(_queue.Logger, _queue.Name, failure.Message,
                    failure is KeyValueException or QueueTakenException ? null : failure);
                await _queue.Runtime.DelayAsync(Pause, _queue.Stopping).ConfigureAwait(
                    ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        await guarding;
    }

    /// <summary>Stores the progress after the loop has ended, so that the next reader repeats little.</summary>
    public async Task FinishAsync(CancellationToken token)
    {
        try
        {
            if (_record is not null && UntilCheckpoint is not null) await StoreAsync(token);
        }
        catch (Exception failure)
            when (failure is KeyValueException or QueueTakenException or OperationCanceledException)
        {
            // The next reader begins at the previous checkpoint, which only repeats some events.
        }
    }

    public void Dispose()
    {
        _bell.Dispose();
        _outbox.Dispose();
        StreamMetrics.Forget(_queue);
    }

    private async Task TakeAsync()
    {
        ReaderRecord record = await _fence.TakeAsync();
        // A record under this reader's name may be one that it took over just before a failure.
        if (record.Reader != _fence.Reader || _record is null || record.Indexed.Sequence > _index.Read.Sequence
            || record.Removed.Sequence > _index.Removed.Sequence)
        {
            _index.Adopt(record);
            _cache.Adopt(record);
        }
        _record = record;
        _retention.Reset();
        _outbox.Bell.Listen();
        _outbox.Bell.Ring();
        _bell.Ring();
    }

    private async Task StepAsync()
    {
        if (_outbox.Bell.Answer() && await _outbox.MoveAsync()) _bell.Ring();
        bool hasRoom = !IsPaused;
        if (hasRoom && (_bell.Answer() || _polls > 0)) await ReadAsync();
        else if (hasRoom) await AddAsync(_bell.TakeCarried().FindAll(item => item.Sequence > _index.Read.Sequence));
        if (_index.IsSegmentFull || UntilCheckpoint <= TimeSpan.Zero) await CheckpointAsync();
        if (_retention.IsDue(_record!)) await RemoveAsync();
        if (hasRoom && _hasBacklog) return;

        TimeSpan?[] waits = [UntilCheckpoint, _retention.DueAt - _queue.Runtime.Now, TimeSpan.FromHours(1),
            hasRoom && _polls > 0 ? PollPeriod : null];
        await _queue.Work.WaitAsync(
            TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(waits.Min()!.Value.TotalMilliseconds))),
                _queue.Stopping);
    }

    private async Task ReadAsync()
    {
        List<QueueItem> items = [];
        int bytes = 0;
        await foreach (QueueItem item in _queue.Events.ReadAsync(_index.Read.Sequence, PageRows, _queue.Stopping))
        {
            items.Add(item);
            if ((bytes += item.Value.Length) >= PageBytes) break;
        }
        if (items.Exists(item => item.Value.IsEmpty)) await _fence.CommitAsync(_queue.Store.Transaction());
        await AddAsync(items);
        _hasBacklog = items.Count == PageRows || bytes >= PageBytes;
        _polls = items.Count >= BusyRows || _hasBacklog ? 16 : Math.Max(0, _polls - 1);
        if (_polls > 0) _bell.StopListening();
        else _bell.Listen();
    }

    private async Task AddAsync(List<QueueItem> items)
    {
        foreach (QueueItem item in items)
        {
            EventRow? row = item.Value.IsEmpty ? null : await DecodeAsync(item);
            if (row is not null) _cache.Add(new QueuedRow(item.Sequence, row, item.Value.Length));
            _index.Add(item, row is { Events.Length: > 0 } ? row.Stream : null);
        }
    }

    private async ValueTask<EventRow?> DecodeAsync(QueueItem item)
    {
        try
        {
            EventRow row = EventRow.Decode(_queue.Events.KeyOf(item.Sequence), item.Value);
            return row.Stream.Key.Length > 0 ? row : throw RowFormat.Unreadable(_queue.Events.KeyOf(item.Sequence));
        }
        catch (InvalidDataException failure)
        {
            await _queue.SetAsideAsync(new(item.Sequence), Guid.Empty, "?", "?", item.Value.ToArray(), failure);
            return null;
        }
    }

    private async Task CheckpointAsync()
    {
        await StoreAsync(_queue.Stopping);
        _guard.Note(_record!, IsPaused);
        long first = _record!.FirstUndelivered;
        if (_record.Waiting.Length == 0 && !_hasBacklog && !_outbox.IsBehind) _oldest = default;
        else if (first != _oldest.Sequence)
            _oldest = (first, await StreamInspector.FindOldestAsync(_queue.Store, _queue.Keys, first, _queue.Stopping));
        StreamMetrics.Note(_queue, _oldest.Published, _record.Waiting.Length);
    }

    private async Task StoreAsync(CancellationToken token)
    {
        if (_index.Read != _index.Stored) _retention.NoteSegment();
        await _index.StoreAsync(_fence.Reader, token);
        int losses = _cache.GivenUp.UnstoredLosses;
        ReaderRecord record = _record! with { Indexed = _index.Stored, Removed = _index.Removed,
            Losses = _record.Losses + losses,
            Waiting = _cache.Sweep() };
        await _fence.WriteAsync(
            _queue.Runtime.Faults.Has(FaultPoint.CheckpointOmitsWaiting) ? record with { Waiting = [] } : record, token);
        _cache.GivenUp.UnstoredLosses -= losses;
        (_record, _checkpointed) = (record, _queue.Runtime.Time.GetTimestamp());
    }

    private async Task RemoveAsync()
    {
        await CheckpointAsync();
        List<(ReadOnlyMemory<byte> Key, Segment Segment)> segments = await _retention.FindAsync(
            _record!.FirstUndelivered);
        if (segments.Count == 0) return;
        if (segments[^1].Segment.Last.Sequence > _index.Removed.Sequence) _index.Removed = segments[^1].Segment.Last;
        await StoreAsync(_queue.Stopping);
        await _retention.DeleteAsync(segments);
    }
}
