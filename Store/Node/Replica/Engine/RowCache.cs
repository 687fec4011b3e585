using System.Numerics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Stored rows that were used lately, and keys that are known to be missing, for all replicas of a node. Thread-safe.
/// </summary>
/// <remarks>
/// Rows are packed into a few large arrays. An object for each row would die in the oldest generation, and under
/// random reads the heap would grow to a multiple of the limit.
/// </remarks>
internal sealed class RowCache
{
    private const int MostShards = 16;
    private const int ShardBytes = 16 << 20;

    private readonly RowCacheShard[] _shards;
    private long _lastOwner;
    private long _limitBytes;

    public RowCache(long limitBytes)
    {
        int shards = 1 << BitOperations.Log2((ulong)Math.Clamp(limitBytes / ShardBytes, 1, MostShards));
        int segmentBytes = (int)Math.Clamp(limitBytes / shards / 16, 256, 1 << 20);
        _shards = [.. Enumerable.Range(0, shards).Select(_ => new RowCacheShard(segmentBytes))];
        Limit(limitBytes);
    }

    /// <summary>The estimated heap use.</summary>
    public long Bytes => _shards.Sum(shard => shard.Bytes);

    /// <summary>The part of the limit that no row has needed yet.</summary>
    public long SpareBytes => Math.Max(0, Volatile.Read(ref _limitBytes) - Bytes);

    public void Limit(long bytes)
    {
        Volatile.Write(ref _limitBytes, bytes);
        foreach (RowCacheShard shard in _shards) shard.Limit(bytes / _shards.Length);
    }

    /// <summary>
    /// Reserves a number for each column family, and returns the first. Rows under other numbers are never found
    /// through these, and leave the cache as it fills.
    /// </summary>
    public long NewOwner() => Interlocked.Add(ref _lastOwner, IRows.Families);

    /// <summary>Prefetches what <see cref="FetchRow"/> reads, and returns its argument.</summary>
    public ulong FetchPlace(long owner, ReadOnlySpan<byte> key)
    {
        ulong hash = RowCacheShard.HashOf(owner, key);
        ShardOf(hash).FetchPlace(hash);
        return hash;
    }

    /// <summary>Prefetches a row into the processor's cache.</summary>
    public void FetchRow(ulong hash) => ShardOf(hash).FetchRow(hash);

    /// <summary>Whether a key is cached. If so, it counts as used and stays longer.</summary>
    /// <param name="needsValue">Whether a summary is not enough.</param>
    public bool Touch(long owner, ReadOnlySpan<byte> key, bool needsValue = true)
    {
        ulong hash = RowCacheShard.HashOf(owner, key);
        return ShardOf(hash).Touch(hash, owner, key, needsValue);
    }

    /// <summary>Appends a key's cached value to a buffer; false if that value is not cached.</summary>
    public bool TryGet(long owner, ReadOnlySpan<byte> key, ByteBuffer value)
    {
        ulong hash = RowCacheShard.HashOf(owner, key);
        return ShardOf(hash).TryGet(hash, owner, key, value);
    }

    /// <summary>Reads a key's summary from either form; false if the key is not cached.</summary>
    /// <param name="summary">Null if the key is known to be missing.</param>
    public bool TryGetSummary(long owner, ReadOnlySpan<byte> key, out RowSummary? summary)
    {
        ulong hash = RowCacheShard.HashOf(owner, key);
        return ShardOf(hash).TryGetSummary(hash, owner, key, out summary);
    }

    /// <summary>Whether a key's value is cached, and has been read since it was cached or last swept.</summary>
    public bool IsValueInUse(long owner, ReadOnlySpan<byte> key)
    {
        ulong hash = RowCacheShard.HashOf(owner, key);
        return ShardOf(hash).IsValueInUse(hash, owner, key);
    }

    /// <summary>Replaces a key's value. If the value is too large for the cache, the old one is only removed.</summary>
    /// <param name="ticket">
    /// A worker's ticket. If it was voided, nothing changes. A worker's summary never replaces what is cached.
    /// </param>
    public void Put(long owner, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, CacheTicket? ticket = null,
        CachedForm form = CachedForm.Row)
    {
        ulong hash = RowCacheShard.HashOf(owner, key);
        ShardOf(hash).Put(hash, owner, key, value, ticket, form);
    }

    private RowCacheShard ShardOf(ulong hash) => _shards[(int)hash & (_shards.Length - 1)];
}

/// <summary>
/// Lets a worker cache the rows that it has read. A checkpoint voids the ticket before it stores newer rows, so that a
/// slow worker cannot replace them with old ones.
/// </summary>
internal sealed class CacheTicket
{
    private volatile bool _isVoid;

    public bool IsVoid => _isVoid;

    public void Void() => _isVoid = true;
}
