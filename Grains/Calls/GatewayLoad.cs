using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Grains;

/// <summary>
/// Counts the bytes in Orleans' queues between the gateway's sockets and the store's grain, because those queues have
/// no limit. Thread-safe.
/// </summary>
/// <param name="capacityBytes">The limit for each direction.</param>
internal sealed class GatewayLoad(long capacityBytes, TimeProvider time)
{
    private readonly OrleansQueue _calls = new(time);
    private readonly OrleansQueue _replies = new(time);
    private long _unsentBytes;

    /// <summary>Whether the gateway should read no further large call for now.</summary>
    public bool HasTooManyCalls => _calls.Bytes > capacityBytes;

    /// <summary>Whether the silo makes replies faster than it sends them and clients read them.</summary>
    public bool HasTooManyReplies => _replies.Bytes + Interlocked.Read(ref _unsentBytes) > capacityBytes;

    /// <summary>Records that the gateway has passed a large call to Orleans.</summary>
    public void NoteQueued(long bytes) => _calls.Add(bytes);

    /// <summary>Records that a call has reached the grain.</summary>
    public void NoteStarted(long bytes)
    {
        if (bytes > CallMemory.SmallBytes) _calls.Remove(bytes);
    }

    /// <summary>Runs a call of one of the gateway's clients, and counts its result until a socket has it.</summary>
    public async Task CountReplyAsync(IIncomingGrainCallContext call)
    {
        await call.Invoke();
        // The client library has only a few batches in flight, and SiloStore counts the replies to its watches.
        NoteAnswered(call.Result switch
        {
            byte[] value => value.Length,
            KvVersionedValue row => row.Value.Length,
            KvVersionedValue?[] rows => rows.Sum(row => row?.Value.LongLength ?? 0),
            KvPage page => page.Rows.Sum(row => row.Key.LongLength + row.Value.Length),
            KvChangePage page => page.Changes.Sum(change => change.Key.LongLength + change.Value.Length),
            KvCompareAndSetResult { Current: { } current } => current.Length,
            _ => 0,
        });
    }

    /// <summary>Records that the grain has passed its reply to Orleans, for a client of the gateway.</summary>
    public void NoteAnswered(long bytes)
    {
        if (bytes > CallMemory.SmallBytes) _replies.Add(bytes);
    }

    /// <summary>Records that Orleans has passed bytes to a socket.</summary>
    /// <param name="bytes">Negative once they are sent.</param>
    public void AddUnsent(long bytes)
    {
        Interlocked.Add(ref _unsentBytes, bytes);
        if (bytes > CallMemory.SmallBytes) _replies.Remove(bytes);
    }

    private sealed class OrleansQueue(TimeProvider time)
    {
        /// <summary>Orleans may drop a message, so the count starts again if it has not been zero for this long.</summary>
        private static readonly TimeSpan LongestQueueing = TimeSpan.FromSeconds(2);

        private readonly Lock _lock = new();
        private long _bytes;
        private long _since;

        public long Bytes
        {
            get
            {
                if (Interlocked.Read(ref _bytes) == 0) return 0;
                lock (_lock)
                {
                    if (time.GetElapsedTime(_since) > LongestQueueing) _bytes = 0;
                    return _bytes;
                }
            }
        }

        public void Add(long bytes)
        {
            lock (_lock)
            {
                if (_bytes == 0) _since = time.GetTimestamp();
                _bytes += bytes;
            }
        }

        public void Remove(long bytes)
        {
            lock (_lock) _bytes = Math.Max(0, _bytes - bytes);
        }
    }
}
