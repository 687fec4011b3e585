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

    public static UnavailableException Refusal(string what) =>
        new($"{what} are already pending in this client; nothing was sent. Send fewer at a time.");

    /// <summary>Counts a call, unless too many bytes are pending.</summary>
    /// <exception cref="UnavailableException">Too many calls are pending, and this one is not counted.</exception>
    /// <param name="isEssential">Whether the call passes the limit of bytes.</param>
    public bool TryAdd(RequestKind kind, int bytes, bool isEssential = false)
    {
        if (kind == RequestKind.LinearizableRead) Interlocked.Increment(ref _reads);
        bool areTooMany = Interlocked.Increment(ref _count) > options.MaxQueuedOperations;
        bool areTooLarge = bytes > SmallBytes && Interlocked.Add(ref _bytes, bytes) > options.MaxQueuedBytes;
        if (!areTooMany && (!areTooLarge || isEssential)) return true;
        Remove(kind, bytes);
        return areTooMany ? throw Refusal($"{options.MaxQueuedOperations} calls") : false;
    }

    public void Remove(RequestKind kind, int bytes)
    {
        Interlocked.Decrement(ref _count);
        if (kind == RequestKind.LinearizableRead) Interlocked.Decrement(ref _reads);
        if (bytes > SmallBytes) Interlocked.Add(ref _bytes, -bytes);
    }
}
