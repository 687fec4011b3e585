namespace Orleans.Raft.KeyValue;

/// <summary>
/// Divides the memory of a node that keeps its rows on disk. The caches get what the logs, the unsaved changes and the
/// engine's write buffers leave.
/// </summary>
/// <param name="BoundBytes">The node's share of the store's memory.</param>
internal readonly record struct EngineBudget(long BoundBytes)
{
    /// <summary>The bound if neither a setting nor the process limits the store.</summary>
    private const long UnlimitedBytes = 256 << 20;
    private const long LeastDefaultBytes = 48 << 20;

    /// <summary>Without a container, the heap's limit is the whole machine, which other processes use too.</summary>
    private const long MostDefaultBytesPerNode = 256 << 20;

    /// <summary>The rest is for messages, and for batches on their way to the engine.</summary>
    private const double PlannedShare = 0.9;

    /// <summary>
    /// The engine's indexes and filters take about a 140th of its files, and it keeps half of its cache for them.
    /// </summary>
    private const int DiskBytesPerCachedByte = 70;

    public long WriteBufferBytes => Math.Min(BoundBytes / 10, 192 << 20);

    /// <summary>The store's bound in a process: the setting, or else a quarter of the heap's limit.</summary>
    public static long BoundOf(ReplicaOptions options, MemoryPool? pool, int nodes) => options.MemoryLimitBytes
        ?? (pool?.HeapBytes is { } heap
            ? Math.Clamp(heap / 4, LeastDefaultBytes, nodes * MostDefaultBytesPerNode)
            : UnlimitedBytes);

    /// <summary>The limit for logs and unsaved changes together. Writes wait when they reach twice as much.</summary>
    public long LogBytes(ReplicaOptions options) => Math.Min(options.NodeLogBytes, BoundBytes / 6);

    /// <param name="dataBytes">What the replicas hold in memory in any case, such as sessions.</param>
    /// <param name="diskBytes">The size of the engine's files.</param>
    public (long Rows, long Engine) CacheBytes(ReplicaOptions options, long dataBytes, long diskBytes)
    {
        long left = (long)(BoundBytes * PlannedShare) - WriteBufferBytes - (2 * LogBytes(options)) - dataBytes;
        long caches = Math.Max(left, BoundBytes / 16);
        // Without its indexes and filters, the engine needs several reads for each row that is not cached.
        long engine = Math.Clamp(diskBytes / DiskBytesPerCachedByte, caches / 4, caches * 2 / 3);
        return (caches - engine, engine);
    }
}
