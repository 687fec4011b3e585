namespace Orleans.Raft.Grains;

/// <summary>
/// Counts the bytes in Orleans' queues between the gateway's sockets and the store's grain, because those queues have
/// no limit. Thread-safe.
/// </summary>
/// <param name="capacityBytes">The limit for each direction.</param>
internal sealed class GatewayLoad(long capacityBytes, TimeProvider time)
{
    /// <summary>Calls are counted only for this long, because Orleans may drop one before its grain starts.</summary>
    private static readonly TimeSpan LongestQueueing = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private long _queuedBytes;
    private long _queuedSince;
    private long _unsentBytes;

    /// <summary>Whether the gateway should read no further large call for now.</summary>
    public bool HasTooManyCalls
    {
        get
        {
            lock (_lock)
            {
                if (time.GetElapsedTime(_queuedSince) > LongestQueueing) _queuedBytes = 0;
                return _queuedBytes > capacityBytes;
            }
        }
    }

    /// <summary>Whether clients read their replies more slowly than the silo makes them.</summary>
    public bool HasTooManyReplies => Interlocked.Read(ref _unsentBytes) > capacityBytes;

    /// <summary>Records that the gateway has passed a large call to Orleans.</summary>
    public void NoteQueued(long bytes)
    {
        lock (_lock)
        {
            if (_queuedBytes == 0) _queuedSince = time.GetTimestamp();
            _queuedBytes += bytes;
        }
    }

    /// <summary>Records that a call has reached the grain.</summary>
    public void NoteStarted(long bytes)
    {
        if (bytes <= CallMemory.SmallBytes) return;
        lock (_lock) _queuedBytes = Math.Max(0, _queuedBytes - bytes);
    }

    /// <param name="bytes">Negative once they are sent.</param>
    public void AddUnsent(long bytes) => Interlocked.Add(ref _unsentBytes, bytes);
}
