using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// How one node divides its memory. Logs and changed rows share one pool, watches and waiting requests have fixed
/// shares, and the caches get the rest.
/// </summary>
/// <param name="BoundBytes">The node's part of the store's memory, apart from rows in memory.</param>
/// <param name="PoolBytes">The limit for logs and changed rows together. Checkpoints keep them below it.</param>
/// <param name="LogBytes">The part of the pool that logs may take. It bounds the time of a restart.</param>
/// <param name="WaitBytes">Writes wait when logs and changed rows together exceed this.</param>
/// <param name="WatchBytes">The limit for the changes that all groups keep for watchers.</param>
internal readonly record struct MemoryShares(
    long BoundBytes, long PoolBytes, long LogBytes, long WaitBytes, long WatchBytes)
{
    /// <summary>The bound if neither a setting nor the process limits the store.</summary>
    private const long UnlimitedBytes = 256 << 20;
    private const long MinDefaultBytes = 48 << 20;

    /// <summary>Only the memory above this size is used for patches.</summary>
    private const long SmallNodeBytes = 256 << 20;

    /// <summary>The most that a node keeps when the application needs all memory.</summary>
    private const long CrowdedNodeBytes = 64 << 20;

    /// <summary>A restart builds the changed rows again, so their size is bounded like that of the logs.</summary>
    private const int MaxPoolBytesPerLogByte = 8;

    /// <summary>
    /// The engine's indexes and filters take about a 140th of its files, and it keeps half of its cache for them.
    /// </summary>
    private const int DiskBytesPerCachedByte = 70;

    /// <summary>What changed rows may take even when the logs have reached their limit.</summary>
    public long ChangedRowBytes => PoolBytes - LogBytes;

    public long WriteBufferBytes => Math.Min(BoundBytes / 10, 192 << 20);

    /// <summary>The limit for the requests that wait for an answer in all groups.</summary>
    public long RequestBytes => BoundBytes / 10;

    /// <summary>What the silo may use beyond its fixed allowance to remember rows for patches.</summary>
    public long PatchBytes => Math.Max(0, BoundBytes - SmallNodeBytes) / 4;

    /// <summary>An application that needs the memory gets it, but the logs keep room to work.</summary>
    /// <param name="heapBytes">The limit of the process's heap; null if it is unknown.</param>
    /// <param name="nodes">How many nodes share the process.</param>
    /// <param name="freeBytes">What the application leaves for the store.</param>
    public static MemoryShares OnDisk(
        ReplicaOptions options, long? heapBytes, int nodes, long freeBytes = long.MaxValue)
    {
        long whole = options.MemoryLimitBytes ?? DefaultBytes(heapBytes, nodes);
        long bound = Math.Clamp(freeBytes, Math.Min(whole / 4, nodes * CrowdedNodeBytes), whole) / nodes;
        long logs = Math.Min(bound / 4, options.NodeLogBytes);
        long pool = Math.Min(bound / 4, MaxPoolBytesPerLogByte * logs);
        return new MemoryShares(bound, pool, logs, WaitBytes: pool * 5 / 3, WatchBytes: Math.Min(bound / 8, 128 << 20));
    }

    /// <summary>Rows in memory have no caches, so the logs' excess and the watches use what the data leaves.</summary>
    /// <param name="logBytes">The limit for the logs.</param>
    /// <param name="roomBytes">The node's part of the memory that further data may take.</param>
    public MemoryShares ForRowsInMemory(long logBytes, long roomBytes) => new(BoundBytes, logBytes, logBytes,
        WaitBytes: logBytes + Math.Clamp(roomBytes, logBytes / 4, logBytes),
        WatchBytes: Math.Clamp(roomBytes, WatchBytes / 8, WatchBytes));

    /// <summary>How much may be written until checkpoints must begin; negative if they must begin now.</summary>
    /// <param name="pooledBytes">The logs and the changed rows together.</param>
    public long RoomUntilCheckpoints(long logBytes, long pooledBytes) =>
        Math.Min((LogBytes * 3 / 4) - logBytes, PoolBytes - pooledBytes);

    /// <summary>How much may be written until writes must wait for the checkpoints.</summary>
    public long RoomUntilWritesWait(long logBytes, long pooledBytes) =>
        Math.Min((2 * LogBytes) - logBytes, WaitBytes - pooledBytes);

    /// <param name="takenBytes">What is neither in the pool nor a waiting request, such as sessions.</param>
    /// <param name="diskBytes">The size of the engine's sorted files. Value files have no indexes.</param>
    public (long Rows, long Engine) CacheBytes(long takenBytes, long diskBytes)
    {
        long left = BoundBytes - RequestBytes - WriteBufferBytes - WaitBytes - takenBytes;
        long caches = Math.Max(left, BoundBytes / 16);
        // Without its indexes and filters, the engine needs several reads for each row that is not cached.
        long engine = Math.Clamp(diskBytes / DiskBytesPerCachedByte, caches / 4, caches * 2 / 3);
        return (caches - engine, engine);
    }

    /// <summary>
    /// An eighth of the heap's limit. Without a container that limit is the whole machine, which other silos may use
    /// too. A small heap gives a quarter.
    /// </summary>
    private static long DefaultBytes(long? heapBytes, int nodes) => heapBytes is { } heap
        ? Math.Max(heap / 8, Math.Clamp(heap / 4, MinDefaultBytes, nodes * SmallNodeBytes))
        : UnlimitedBytes;
}
