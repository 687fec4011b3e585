using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Reads rows of <see cref="DiskRows"/> into the cache, on the engine's workers. A key that the engine's filters
/// exclude needs no worker, which saves a new key the two changes of thread. A pointer in the engine's cache needs no
/// worker either.
/// </summary>
internal sealed class RowFetch(EngineAccess access, DiskRows rows, SavedRows? saved, CacheTicket ticket) : IRowFetch
{
    /// <summary>More keys than this are shared among workers, so that the disk gets several requests at once.</summary>
    private const int KeysPerWorker = 32;

    /// <summary>By default, a reply takes no further page once it has this size, however many scans were asked for.
    /// </summary>
    private const int MaxScannedBytes = 4 << 20;

    /// <summary>So many keys are looked up in the cache together, so that they wait for memory at the same time.
    /// </summary>
    private const int KeysPerLookup = 16;

    /// <summary>
    /// One fetch asks the filters about so many keys. A larger fetch shares its changes of thread among many keys, and
    /// if it is an import, the worker's cursor finds its missing keys much faster than the filters do.
    /// </summary>
    private const int MaxCheckedKeys = NeighbourRead.LeastKeys;

    // The keys that are not looked up yet. A fetch is filled and started without a pause, so its thread can hold them.
    [ThreadStatic]
    private static (ByteBuffer Bytes, HeldKey[] Keys)? t_held;

    [ThreadStatic]
    private static ByteBuffer? t_value;

    private int _held;
    private List<FetchedKey>? _keys;
    private List<Action>? _scans;
    private byte[]? _cut;
    private Func<Task>? _removal;
    private int _hits;
    private int _checkedKeys;
    private int _scannedBytes;

    public void AddKey(ColumnFamily family, ReadOnlySpan<byte> key, bool needsValue)
    {
        if (saved is null || !Prefetch.IsSupported)
        {
            LookUp(family, key, needsValue);
            return;
        }
        var (bytes, keys) = t_held ??= (new ByteBuffer(), new HeldKey[KeysPerLookup]);
        if (_held == 0) bytes.Clear();
        bytes.Bytes(key);
        ulong hash = access.Cache.FetchPlace(saved.CacheOwner + (int)family, key);
        keys[_held++] = new HeldKey(family, bytes.Length, hash, needsValue);
        if (_held == KeysPerLookup) LookUpHeld();
    }

    /// <remarks>Ranges are not cached as rows. Reading one leaves it in the engine's cache and the system's.
    /// </remarks>
    public void AddScan(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool isReverse,
        int mostRows, int mostBytes, bool needsValues)
    {
        if (saved is null) return;
        KeyClip clip = end.IsEmpty ? saved.Clip.From(start) : saved.Clip.From(start).Below(end);
        (_scans ??= []).Add(() =>
        {
            if (_scannedBytes > MaxScannedBytes) return;
            using IRowCursor? cursor = (saved with { Clip = clip }).Cursor(family);
            bool found = cursor is not null && (isReverse ? cursor.SeekBefore([]) : cursor.SeekAtOrAfter([]));
            for (; found && mostRows > 0 && mostBytes > 0; mostRows--)
            {
                // Only the use of a large value reads it.
                int bytes = cursor!.Key.Length + (needsValues ? cursor.Value.Length : cursor.ValueBytes);
                mostBytes -= bytes;
                _scannedBytes += bytes;
                found = isReverse ? cursor.MovePrevious() : cursor.MoveNext();
            }
        });
    }

    public void AddCut(ReadOnlySpan<byte> key) => _cut = key.ToArray();

    public void AddRemoval(ColumnFamily family, KeyRange range, int mostListed) =>
        _removal = () => rows.PrepareRemovalAsync(family, range, mostListed);

    public Task? Start()
    {
        if (_held > 0) LookUpHeld();
        access.CountFetch(_hits, _keys?.Count ?? 0);
        if (_keys is null && _scans is null && _cut is null && _removal is null) return null;

        List<Task> work = _cut is null ? [] : [rows.PrepareCutAsync(_cut)];
        if (_removal is not null) work.Add(_removal());
        if (_keys is { } keys) work.Add(ReadAsync(keys));
        if (_scans is { } scans) work.Add(RunAsync(() => scans.ForEach(scan => scan())));
        return WaitForAllAsync(work);
    }

    /// <summary>Reads a row into a buffer, and caches it. Unless its value is needed, it may have a pointer.</summary>
    /// <param name="ticket">Null within the replica's turn.</param>
    public static void ReadAndCache(
        EngineAccess access, SavedRows saved, FetchedKey asked, CacheTicket? ticket, ByteBuffer stored)
    {
        (ColumnFamily family, byte[] key, bool needsValue) = asked;
        long owner = saved.CacheOwner + (int)family;
        stored.Clear();
        if (!needsValue || !access.Cache.TryGet(owner, key, stored))
        {
            saved.GetStored(family, key, stored);
            access.Cache.Put(owner, key, stored.Written, ticket);
        }
        if (!needsValue || !EngineFormat.IsPointer(stored.Written)) return;
        saved.FollowPointer(family, key, stored);
        access.ValueCache.Put(owner, key, stored.Written, ticket);
    }

    // Task.WhenAll may complete on the thread pool, which a simulation does not control.
    private static async Task WaitForAllAsync(List<Task> work)
    {
        foreach (Task one in work) await one;
    }

    private void LookUpHeld()
    {
        var (bytes, keys) = t_held!.Value;
        for (int i = 0; i < _held; i++) access.Cache.FetchRow(keys[i].Hash);
        for (int i = 0, start = 0; i < _held; start = keys[i++].End)
            LookUp(keys[i].Family, bytes.Written[start..keys[i].End], keys[i].NeedsValue);
        _held = 0;
    }

    private void LookUp(ColumnFamily family, ReadOnlySpan<byte> key, bool needsValue)
    {
        if (rows.IsInMemory(family, key, needsValue) || TryCacheWithoutDisk(family, key, needsValue)) _hits++;
        else (_keys ??= []).Add(new FetchedKey(family, key.ToArray(), needsValue));
    }

    private bool TryCacheWithoutDisk(ColumnFamily family, ReadOnlySpan<byte> key, bool needsValue)
    {
        // Once one key needs a worker, the fetch waits anyway, so the worker gets the later keys too.
        if (_keys is not null || _checkedKeys++ >= MaxCheckedKeys) return false;
        long owner = saved!.CacheOwner + (int)family;
        bool hasCachedPointer = needsValue && access.Cache.TryGetRow(owner, key, out _);
        ByteBuffer stored = t_value ??= new ByteBuffer();
        stored.Clear();
        if (hasCachedPointer || !saved.TryGetStoredFromMemory(family, key, stored)) return false;
        // Small rows are left to the workers, so that a node with many cores reads them side by side.
        if (stored.Length > 0 && !EngineFormat.IsPointer(stored.Written)) return false;
        access.Cache.Put(owner, key, stored.Written, ticket);
        return stored.Length == 0 || !needsValue;
    }

    private async Task ReadAsync(List<FetchedKey> keys)
    {
        // The rows may release the source between the two steps.
        RowSource source = saved!.Source.Share();
        try
        {
            int done = 0;
            if (keys.Count >= NeighbourRead.LeastKeys)
                await RunAsync(() => done = NeighbourRead.Run(keys, saved, access, ticket));
            await WaitForAllAsync([.. keys.Skip(done).Chunk(KeysPerWorker).Select(part => RunAsync(() => Read(part)))]);
        }
        finally
        {
            source.Release();
        }
    }

    private async Task RunAsync(Action read)
    {
        RowSource source = saved!.Source.Share();
        try
        {
            await access.Engine.RunAsync(() =>
            {
                read();
                return true;
            }, isUrgent: true);
        }
        finally
        {
            source.Release();
        }
    }

    private void Read(FetchedKey[] keys)
    {
        ByteBuffer stored = t_value ??= new ByteBuffer();
        int found = 0;
        foreach (FetchedKey key in keys)
        {
            ReadAndCache(access, saved!, key, ticket, stored);
            if (stored.Length > 0) found++;
        }
        access.CountReadRows(found);
    }

    /// <param name="End">Where the key ends among the held bytes.</param>
    private readonly record struct HeldKey(ColumnFamily Family, int End, ulong Hash, bool NeedsValue);
}

/// <summary>A key that a worker must read.</summary>
internal readonly record struct FetchedKey(ColumnFamily Family, byte[] Key, bool NeedsValue);
