namespace Orleans.Raft.Node;

/// <summary>
/// Bounds the changes that all groups of a node keep for watchers. When they exceed the limit, the node forgets its
/// oldest changes, in whichever group they are. So busy groups get the memory that idle ones no longer need.
/// Thread-safe.
/// </summary>
internal sealed class ChangeBudget(long limitBytes)
{
    /// <summary>Finding the oldest changes visits every ring, so one trim makes room for many changes.</summary>
    private const long MaxStepBytes = 1 << 20;

    // Invariant: a ring never takes this lock while it holds its own.
    private readonly Lock _lock = new();
    private readonly HashSet<ChangeRing> _rings = [];
    private long _limitBytes = limitBytes;
    private long _bytes;
    private long _lastNumber;

    public long Bytes => Interlocked.Read(ref _bytes);

    public long LimitBytes => Interlocked.Read(ref _limitBytes);

    /// <summary>Sets the limit, and forgets any excess at once.</summary>
    public void Limit(long bytes)
    {
        Interlocked.Exchange(ref _limitBytes, bytes);
        Trim();
    }

    public void Add(ChangeRing ring)
    {
        lock (_lock) _rings.Add(ring);
    }

    public void Remove(ChangeRing ring)
    {
        lock (_lock) _rings.Remove(ring);
    }

    /// <summary>Numbers the changes of all groups in the order of their arrival.</summary>
    public long NextNumber() => Interlocked.Increment(ref _lastNumber);

    public void Count(long bytes) => Interlocked.Add(ref _bytes, bytes);

    public void Trim()
    {
        if (Bytes <= LimitBytes) return;
        lock (_lock)
        {
            long limit = LimitBytes, excess = Bytes - limit;
            if (excess <= 0) return;
            excess += Math.Min(limit / 8, MaxStepBytes);
            var oldestFirst = new PriorityQueue<ChangeRing, long>();
            foreach (ChangeRing ring in _rings)
                if (ring.OldestNumber is { } number) oldestFirst.Enqueue(ring, number);
            while (excess > 0 && oldestFirst.TryDequeue(out ChangeRing? ring, out _))
            {
                excess -= ring.ForgetOldest();
                if (ring.OldestNumber is { } number) oldestFirst.Enqueue(ring, number);
            }
        }
    }
}
