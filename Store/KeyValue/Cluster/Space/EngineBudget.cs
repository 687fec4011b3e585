namespace Orleans.Raft.KeyValue;

/// <summary>
/// Divides the memory of a node that keeps its rows on disk. The caches get what the logs, the unsaved changes and the
/// engine's write buffers leave.
/// </summary>
/// <param name="BoundBytes">The node's share of the store's memory.</param>
internal readonly record struct EngineBudget(long BoundBytes)
{
    /// <summary>The most that a node keeps by default when the application needs all memory.</summary>
    public const long CrowdedNodeBytes = SmallNodeBytes / 4;

    /// <summary>The bound if neither a setting nor the process limits the store.</summary>
    private const long UnlimitedBytes = 256 << 20;
    private const long LeastDefaultBytes = 48 << 20;

    /// <summary>Only the memory above this size is used for further changed rows, and for patches.</summary>
    private const long SmallNodeBytes = 256 << 20;

    /// <summary>A restart builds the changed rows again, so their size is bounded like that of the logs.</summary>
    private const int MaxChangedBytesPerLogByte = 7;

    /// <summary>The rest is for messages, and for batches on their way to the engine.</summary>
    private const double PlannedShare = 0.9;

    /// <summary>
    /// The engine's indexes and filters take about a 140th of its files, and it keeps half of its cache for them.
    /// </summary>
    private const int DiskBytesPerCachedByte = 70;

    public long WriteBufferBytes => Math.Min(BoundBytes / 10, 192 << 20);

    /// <summary>What the silo may use beyond its fixed allowance to remember rows for patches.</summary>
    public long PatchBytes => SurplusBytes / 4;

    private long SurplusBytes => Math.Max(0, BoundBytes - SmallNodeBytes);

    /// <summary>One node's budget. An application that needs the memory gets it, but the logs keep room to work.
    /// </summary>
    /// <param name="freeBytes">What the application leaves for the store.</param>
    public static EngineBudget Of(ReplicaOptions options, MemoryPool? pool, int nodes, long freeBytes = long.MaxValue)
    {
        long bound = BoundOf(options, pool, nodes);
        long least = options.MemoryLimitBytes / 4 ?? Math.Min(bound / 4, nodes * CrowdedNodeBytes);
        return new EngineBudget(Math.Clamp(freeBytes, least, bound) / nodes);
    }

    /// <summary>The limit for logs and unsaved changes together. Writes wait when they reach twice as much.</summary>
    public long LogBytes(ReplicaOptions options) => Math.Min(options.NodeLogBytes, BoundBytes / 6);

    /// <summary>
    /// What unsaved changes may take beyond that limit. A patch of a few bytes changes a whole row, so without this a
    /// checkpoint would come long before the log is long, and write a row for nearly each of its changes.
    /// </summary>
    public long ChangedRowBytes(ReplicaOptions options) =>
        Math.Min(SurplusBytes / 4, MaxChangedBytesPerLogByte * LogBytes(options));

    /// <param name="dataBytes">What the replicas hold in memory in any case, such as sessions.</param>
    /// <param name="diskBytes">The size of the engine's files.</param>
    public (long Rows, long Engine) CacheBytes(ReplicaOptions options, long dataBytes, long diskBytes)
    {
        long left = (long)(BoundBytes * PlannedShare) - WriteBufferBytes - (2 * LogBytes(options))
            - ChangedRowBytes(options) - dataBytes;
        long caches = Math.Max(left, BoundBytes / 16);
        // Without its indexes and filters, the engine needs several reads for each row that is not cached.
        long engine = Math.Clamp(diskBytes / DiskBytesPerCachedByte, caches / 4, caches * 2 / 3);
        return (caches - engine, engine);
    }

    /// <summary>
    /// The store's bound in a process: the setting, or else an eighth of the heap's limit. Without a container that
    /// limit is the whole machine, which other silos may use too. A small heap gives a quarter.
    /// </summary>
    private static long BoundOf(ReplicaOptions options, MemoryPool? pool, int nodes) => options.MemoryLimitBytes
        ?? (pool?.HeapBytes is { } heap
            ? Math.Max(heap / 8, Math.Clamp(heap / 4, LeastDefaultBytes, nodes * SmallNodeBytes))
            : UnlimitedBytes);
}
