namespace Orleans.Raft.Node;

/// <summary>
/// Gives a node's caches the memory that the rest of the store leaves, and notices when that is too little. One caller
/// at a time may limit them.
/// </summary>
internal sealed class EngineCaches(StoreNodeOptions options)
{
    /// <summary>Fewer reads from the disk in a period cost too little to ask for more memory.</summary>
    private const int MinReadRows = 3000;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(30);

    private (TimeSpan At, long Keys, long ReadRows) _start;
    private volatile string? _notice;

    /// <summary>Null unless most keys of the last period had to be read from the disk. Any thread may read this.
    /// </summary>
    public string? Notice => _notice;

    /// <param name="nodes">How many nodes share the process.</param>
    /// <param name="takenBytes">See <see cref="MemoryShares.CacheBytes"/>.</param>
    public void Limit(EngineAccess engine, MemoryShares shares, int nodes, long takenBytes, TimeSpan now)
    {
        EngineStatus status = engine.Engine.Status;
        (long rows, long blocks) = shares.CacheBytes(takenBytes, status.DiskBytes - status.ValueFileBytes);
        engine.LimitCaches(options.RowCacheBytes ?? rows);
        engine.Engine.LimitCache(blocks);
        if (now - _start.At < Period) return;

        long mebibytes = (nodes * shares.BoundBytes) >> 20;
        string advice = shares == MemoryShares.OnDisk(options.Replica, options.Memory?.HeapBytes, nodes)
            ? $"raise MemoryLimit, which is now {mebibytes} MiB"
            : $"add memory, because the application leaves the store only {mebibytes} MiB of its MemoryLimit";
        _notice = EndPeriod(engine, now) is { } percent ? $"{percent} % of its reads miss the cache; {advice}" : null;
    }

    /// <returns>The percentage of the period's keys that were read from the disk; null unless that is a problem.
    /// </returns>
    private long? EndPeriod(EngineAccess engine, TimeSpan now)
    {
        (long allKeys, long allRows) = (engine.Hits + engine.Misses, engine.ReadRows);
        (long keys, long rows) = (allKeys - _start.Keys, allRows - _start.ReadRows);
        _start = (now, allKeys, allRows);
        // A cache that still has room is only cold, as after a start.
        bool isFull = Math.Min(engine.Cache.SpareBytes, engine.ValueCache.SpareBytes) < engine.CacheBytes / 4;
        return isFull && rows >= MinReadRows && 2 * rows > keys ? 100 * rows / Math.Max(rows, keys) : null;
    }
}
