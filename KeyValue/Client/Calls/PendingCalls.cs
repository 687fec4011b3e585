namespace Orleans.Raft.KeyValue;

/// <summary>Counts a client's calls that are queued or under way, and bounds them. Thread-safe.</summary>
internal sealed class PendingCalls(KvClientOptions options)
{
    // The number of calls is bound enough for these, and they still pass while large ones are refused.
    private const int SmallBytes = 1024;

    private int _count, _reads;
    private long _bytes;

    public int Count => Volatile.Read(ref _count);

    /// <summary>How many of the calls are linearizable reads.</summary>
    public int Reads => Volatile.Read(ref _reads);

    /// <summary>The size of the calls that are not small.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <exception cref="UnavailableException">Too much is pending, and the call is not counted.</exception>
    /// <param name="isEssential">Whether the call passes the limit of bytes.</param>
    public void Add(RequestKind kind, int bytes, bool isEssential = false)
    {
        if (kind == RequestKind.LinearizableRead) Interlocked.Increment(ref _reads);
        bool areTooMany = Interlocked.Increment(ref _count) > options.MaxQueuedOperations;
        bool areTooLarge = bytes > SmallBytes && Interlocked.Add(ref _bytes, bytes) > options.MaxQueuedBytes;
        if (!areTooMany && (!areTooLarge || isEssential)) return;
        Remove(kind, bytes);
        string what = areTooMany ? $"{options.MaxQueuedOperations} calls" : $"{options.MaxQueuedBytes >> 20} MiB";
        throw new UnavailableException(
            $"{what} are already pending in this client; nothing was sent. Send fewer at a time.");
    }

    public void Remove(RequestKind kind, int bytes)
    {
        Interlocked.Decrement(ref _count);
        if (kind == RequestKind.LinearizableRead) Interlocked.Decrement(ref _reads);
        if (bytes > SmallBytes) Interlocked.Add(ref _bytes, -bytes);
    }
}
