using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>What the rows of a node's replicas share: the engine, its spaces and the cache. Thread-safe.</summary>
internal sealed class EngineAccess(IRowEngine engine, long cacheBytes, RowOwners owners, FaultPoints faults)
{
    /// <summary>The most that the node's background checks read together.</summary>
    private const double CheckBytesPerSecond = 32 << 20;

    /// <summary>The checks that nobody asked for use at most this share of that rate.</summary>
    private const double RoutineShare = 1.0 / 16;

    private readonly Lock _lock = new();
    private volatile IRowEngine _engine = engine;
    private TimeSpan _checkedUntil;
    private long _hits;
    private long _misses;
    private long _readRows;
    private long _unfetched;

    /// <summary>Changes only when a damaged engine is replaced, after its last space was given up.</summary>
    public IRowEngine Engine
    {
        get => _engine;
        set => _engine = value;
    }

    /// <summary>Rows as the engine stores them, with a small value or a pointer.</summary>
    public RowCache Cache { get; } = new(cacheBytes);

    /// <summary>
    /// The rows with a pointer, as a <see cref="EngineFormat.RowValue"/>. They have a cache of their own, because each
    /// would push dozens of pointers out of the other.
    /// </summary>
    public RowCache ValueCache { get; } = new(cacheBytes);

    /// <summary>The estimated heap use of both caches.</summary>
    public long CacheBytes => Cache.Bytes + ValueCache.Bytes;

    /// <summary>How many due rows a search may bring into memory at once, however small its group is.</summary>
    public int DeadlinesPerRead { get; } = (int)Math.Clamp(cacheBytes >> 12, 2, 4096);

    public SpaceCatalog Spaces { get; } = new(faults);

    public ValueStore Values => field ?? Interlocked.CompareExchange(ref field, new ValueStore(this), null) ?? field;

    /// <summary>Paces the copy that gives a split-off group its own space; null outside a node.</summary>
    public CopyPace? CopyPace { get; set; }

    public RowOwners Owners => owners;

    public FaultPoints Faults => faults;

    /// <summary>The damage that has stopped the engine's writes; null if there is none.</summary>
    public IOException? Damage => Engine.Status.Failure as CorruptionException;

    /// <summary>Another failure that has stopped them, and that a restart may cure; null if there is none.</summary>
    public IOException? Failure => Engine.Status.Failure is not CorruptionException and var other ? other : null;

    /// <summary>How many keys were asked for, and found in memory or known there to be missing.</summary>
    public long Hits => Interlocked.Read(ref _hits);

    /// <summary>How many keys were fetched from the engine.</summary>
    public long Misses => Interlocked.Read(ref _misses);

    /// <summary>How many of those keys had a row.</summary>
    public long ReadRows => Interlocked.Read(ref _readRows);

    /// <summary>How many keys were read from the engine by the thread that needed them.</summary>
    public long Unfetched => Interlocked.Read(ref _unfetched);

    /// <inheritdoc cref="IRowsOnDisk.ShortestCheckInterval"/>
    public TimeSpan ShortestCheckInterval =>
        TimeSpan.FromSeconds(Engine.Status.DiskBytes / (CheckBytesPerSecond * RoutineShare));

    public EngineHealth Health()
    {
        EngineStatus status = Engine.Status;
        return new EngineHealth(status.DiskBytes, CacheBytes + status.MemoryBytes, Hits, Misses, status.SlowsWrites);
    }

    /// <summary>Shares memory between the caches. Each gets what the other leaves, and large values at least a third.
    /// </summary>
    public void LimitCaches(long bytes)
    {
        Cache.Limit(bytes - Math.Min(ValueCache.Bytes, bytes / 3));
        ValueCache.Limit(Math.Max(bytes - Cache.Bytes, bytes / 3));
    }

    public void CountFetch(int hits, int misses)
    {
        if (hits > 0) Interlocked.Add(ref _hits, hits);
        if (misses > 0) Interlocked.Add(ref _misses, misses);
    }

    public void CountReadRows(int rows) => Interlocked.Add(ref _readRows, rows);

    public void CountUnfetched() => Interlocked.Increment(ref _unfetched);

    /// <inheritdoc cref="IRowsOnDisk.PauseAfterCheck"/>
    public TimeSpan PauseAfterCheck(int bytes, TimeSpan now)
    {
        lock (_lock)
        {
            if (_checkedUntil < now) _checkedUntil = now;
            _checkedUntil += TimeSpan.FromSeconds(bytes / CheckBytesPerSecond);
            return _checkedUntil - now;
        }
    }

    /// <summary>Writes a batch.</summary>
    /// <exception cref="DiskException">
    /// As <see cref="DiskFailure.InUse"/> if damage has stopped the engine's writes. That damage may be in any
    /// replica's rows, so the caller goes on and keeps its log.
    /// </exception>
    public Task WriteAsync(IEngineBatch batch, bool isDurable) => WriteAsync(() => Engine.WriteAsync(batch, isDurable));

    /// <summary>Adds the keys of a file.</summary>
    /// <inheritdoc cref="WriteAsync(IEngineBatch, bool)"/>
    public Task IngestAsync(IEngineFile file) => WriteAsync(() => Engine.IngestAsync(file));

    private static async Task WriteAsync(Func<Task> write)
    {
        try
        {
            await write();
        }
        catch (CorruptionException damage)
        {
            throw new DiskException(DiskFailure.InUse, DiskEngine.Folder, damage.Message);
        }
    }
}
