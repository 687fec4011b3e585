namespace Orleans.Raft.KeyValue;

/// <summary>The routes that a client, or a silo and its clients, have learnt. Thread-safe.</summary>
internal sealed class KnownRoutes
{
    private readonly Lock _lock = new();
    private volatile StoreRoutes? _routes;
    private volatile Task? _lookup;

    /// <summary>Null until the first routes have arrived.</summary>
    public StoreRoutes? Current => _routes;

    /// <inheritdoc cref="KvClient.ClustersReplaced"/>
    public int ClustersReplaced { get => Volatile.Read(ref field); private set; }

    public void Learn(GroupDescriptor descriptor)
    {
        lock (_lock) _routes = _routes! with { Ranges = _routes.Ranges.With(descriptor) };
    }

    /// <summary>Merges new routes with the known ones, parts of which may be newer.</summary>
    public StoreRoutes Adopt(StoreRoutes fresh)
    {
        lock (_lock)
        {
            if (_routes is not { } known) return _routes = fresh;
            if (fresh.Cluster == Guid.Empty) fresh = fresh with { Cluster = known.Cluster };
            if (known.Cluster == Guid.Empty || known.Cluster == fresh.Cluster)
                return _routes = fresh with { Ranges = known.Ranges.With(fresh.Ranges) };
            // A new cluster has taken the place of the known one, as for a restore. Its groups are unrelated.
            _routes = fresh;
            ClustersReplaced++;
            return fresh;
        }
    }

    /// <summary>
    /// Begins a lookup, unless one is under way. The routes of thousands of groups are large, so a lookup for each
    /// failing lane would add to the overload that makes the lanes fail.
    /// </summary>
    public Task ShareLookupAsync(Func<Task<StoreRoutes?>> lookUp)
    {
        // Two callers may both begin a lookup, which does no harm.
        return _lookup is { IsCompleted: false } running ? running : _lookup = RunAsync();

        async Task RunAsync()
        {
            if (await lookUp() is { } fresh) Adopt(fresh);
        }
    }
}
