using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Refuses one process's events for a queue that is full, as its <see cref="QueueHold"/> says. While a queue takes
/// events, the gate reads that row in the background, so it neither delays nor reorders them. Thread-safe.
/// </summary>
internal sealed class QueueGate(RecordStore records)
{
    /// <summary>A queue's row is read again after so many bytes, or after <see cref="ReadPeriod"/>.</summary>
    private const int WindowBytes = 1 << 20;

    private static readonly TimeSpan ReadPeriod = TimeSpan.FromSeconds(1);
    private static readonly AsyncLocal<bool> s_isDraining = new();

    private readonly Dictionary<string, KnownHold> _queues = [];

    /// <summary>
    /// Whether the caller handles an event of a full queue. If its own events were refused, that queue would stay full.
    /// </summary>
    public static bool IsDraining
    {
        get => s_isDraining.Value;
        set => s_isDraining.Value = value;
    }

    /// <summary>Call it before an event is written to the queue or its outbox.</summary>
    /// <exception cref="DiskFullException">The queue is full.</exception>
    public Task PassAsync(QueueRowKeys queue, int bytes, CancellationToken token)
    {
        TimeProvider time = records.Runtime.Time;
        lock (_queues)
        {
            if (!_queues.TryGetValue(queue.Outbox, out KnownHold? known)) _queues[queue.Outbox] = known = new();
            known.Bytes += bytes;
            if (known.Reading is null || (known.Reading.IsCompleted
                && (known.Bytes >= WindowBytes || time.GetElapsedTime(known.ReadAt) >= ReadPeriod)))
            {
                (known.Bytes, known.ReadAt) = (0, time.GetTimestamp());
                known.Reading = records.Runtime.Start(() => ReadAsync(queue, known));
            }
            return Refuses(known.Hold) ? RefuseAsync(known, known.Reading, token) : Task.CompletedTask;
        }
    }

    private static bool Refuses(QueueHold? hold) =>
        hold?.Refused is RefusedEvents.All || (hold?.Refused is RefusedEvents.New && !IsDraining);

    /// <summary>The queue may have drained long ago, so this waits for the row.</summary>
    private static async Task RefuseAsync(KnownHold known, Task reading, CancellationToken token)
    {
        await reading.WaitAsync(token);
        if (known.Hold is { } hold && Refuses(hold)) throw new DiskFullException($"Nothing was stored. {hold.Reason}");
    }

    private async Task ReadAsync(QueueRowKeys queue, KnownHold known)
    {
        try
        {
            known.Hold = await QueueHold.ReadAsync(records.Store, queue, Consistency.Linearizable, default);
        }
        catch (Exception failure) when (failure is KeyValueException or ObjectDisposedException)
        {
            // The last answer stays. The event's own write meets the same failure, and reports it.
        }
    }

    private sealed class KnownHold
    {
        public QueueHold? Hold { get; set; }

        public Task? Reading { get; set; }

        public long ReadAt { get; set; }

        public long Bytes { get; set; }
    }
}
