using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>Moves events from the outbox to the queue, each exactly once.</summary>
/// <remarks>
/// The outbox holds the events that their write could not append (see <see cref="EventPlanner"/>). A transaction cannot
/// always append. So the mover appends an empty row for each event, and then one transaction fills those rows and
/// deletes the events from the outbox. Invariant: a reader passes an empty row only after the fence has shown that
/// no such transaction can still commit.
/// </remarks>
internal sealed class OutboxMover(QueueContext queue, ReaderFence fence) : IDisposable
{
    // The reader's next page takes all that one round has moved.
    private const int MostRows = 500;
    private const int MostBytes = 896 << 10;

    private readonly KeyRange _outbox = KeyRange.Prefix(queue.Keys.Outbox);

    // Where the next scan begins. Going round keeps the states with high keys from starving.
    private ReadOnlyMemory<byte>? _next;

    public Doorbell Bell { get; } = new(queue, KeyRange.Prefix(queue.Keys.Outbox));

    /// <summary>Whether the last round has left events.</summary>
    public bool IsBehind => _next is not null;

    /// <summary>Moves some events; false if there were none.</summary>
    public async Task<bool> MoveAsync()
    {
        List<KeyValueEntry> rows = await ScanAsync();
        if (rows.Count == 0) return false;
        try
        {
            long[] places = await Together.AllAsync(rows.Select(_ => queue.Events.EnqueueAsync(default, queue.Stopping)));
            Array.Sort(places);
            StoreTransaction move = queue.Store.Transaction();
            for (int i = 0; i < rows.Count; i++)
                move.Delete(rows[i].Key).Put(queue.Events.KeyOf(places[i]), rows[i].Value);
            await (queue.Runtime.Faults.Has(FaultPoint.MoverIgnoresFence)
                ? move.CommitAsync(queue.Stopping)
                : fence.CommitAsync(move));
        }
        catch (StoreFullException failure)
        {
            // The events in the queue must still be delivered.
            StreamLog.Paused(queue.Logger, $"The outbox of {queue.Name}", failure.Message, null);
            RingLaterAsync().Ignore();
            return false;
        }
        return true;
    }

    public void Dispose() => Bell.Dispose();

    private async Task RingLaterAsync()
    {
        await queue.Runtime.DelayAsync(TimeSpan.FromSeconds(1), queue.Stopping);
        Bell.Ring();
    }

    private async Task<List<KeyValueEntry>> ScanAsync()
    {
        List<KeyValueEntry> rows = [];
        StoreLimits limits = await queue.Store.GetLimitsAsync(queue.Stopping) ?? new();
        int bytes = 0, mostBytes = Math.Min(MostBytes, limits.MaxBatchBytes / 4);
        await foreach (KeyValueEntry row in queue.Store.ScanAsync(
            _next ?? _outbox.Start, _outbox.End, new ScanOptions(Limit: MostRows), queue.Stopping))
        {
            rows.Add(row);
            if ((bytes += row.Key.Length + row.Value.Length) >= mostBytes) break;
        }
        bool isFull = rows.Count == MostRows || bytes >= mostBytes;
        if (isFull || _next is not null) Bell.Ring();
        // The next scan begins with the last state's first event, or after a state that has filled the page by itself.
        KeyRange last = isFull
            ? KeyRange.Prefix(rows[^1].Key[..(rows[^1].Key.Span.LastIndexOf((byte)'/') + 1)])
            : default;
        _next = !isFull ? default(ReadOnlyMemory<byte>?) : last.Contains(rows[0].Key.Span) ? last.End : last.Start;
        return rows;
    }
}
