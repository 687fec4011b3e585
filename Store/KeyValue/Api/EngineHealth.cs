namespace Orleans.Raft.KeyValue;

/// <summary>The figures of a node that keeps its rows on disk.</summary>
/// <param name="DiskBytes">The size of the engine's files.</param>
/// <param name="CacheBytes">The memory of its caches and write buffers, inside and outside the heap.</param>
/// <param name="CacheHits">How many keys were answered without reading the disk since the node started.</param>
/// <param name="CacheMisses">How many keys were read from the engine.</param>
/// <param name="SlowsWrites">Whether the engine delays checkpoints, because it cannot sort its files fast enough.
/// </param>
public sealed record EngineHealth(long DiskBytes, long CacheBytes, long CacheHits, long CacheMisses, bool SlowsWrites);
