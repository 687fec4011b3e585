using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>These numbers are stored, and a service only goes forward.</summary>
internal enum LayoutStage : byte
{
    /// <summary>The service has states of 0.2.0, or none yet. The stage's row is missing.</summary>
    Old = 0,

    /// <summary>No state is created in the old layout any more.</summary>
    Moving = 1,

    /// <summary>No state is left in the old layout.</summary>
    Moved = 2,
}

/// <summary>Moves one service's states from the keys of 0.2.0 to keys that begin with the grain type.</summary>
/// <remarks>
/// Invariant: a state has at most one row, and that row only moves from the old key to the new one, with its bytes
/// unchanged. Once the move has ended, a row under an old key is a stray, which is neither read nor moved, because its
/// state may have been written or deleted since. An empty store gets no row from this class before its first state, so
/// that it can still be restored. Silos of 0.7.0 serve states during the move, so an old row can still change.
/// </remarks>
/// <param name="mayMove">False for a tool, and while the cluster has the formats of 0.2.0.</param>
internal sealed class StateLayout(
    IKeyValueStore store, string service, Func<Task<bool>> mayMove, ProviderRuntime runtime)
{
    public const string Root = ProviderKeys.Root + "layouts/";

    private const int PageRows = 1024;
    private const int BatchRows = 64;
    private const int MostBatchedBytes = 4096;

    private static readonly TimeSpan RecheckPeriod = TimeSpan.FromSeconds(1);

    private readonly byte[] _key = ProviderKeys.Encode(Root + service);
    private readonly KeyRange _oldRows = KeyRange.Prefix($"{StateKind.OldRoot}{service}/");
    private readonly Lock _lock = new();
    private volatile LayoutStage _known;
    private Task? _move;

    /// <summary>The stage, or an earlier one.</summary>
    public LayoutStage Known => _known;

    /// <summary>
    /// Runs work that returns how many rows it has moved. Returns false instead if another silo is doing that work,
    /// which would be safe to repeat.
    /// </summary>
    public Func<Func<CancellationToken, Task<long>>, Task<bool>> TryAlone { get; set; } = async work =>
    {
        await work(default);
        return true;
    };

    /// <summary>The layout for a tool, which never begins the move.</summary>
    public static StateLayout Of(IKeyValueStore store, string service) =>
        new(store, service, () => Task.FromResult(false), ProviderRuntime.System);

    public async Task<LayoutStage> ReadAsync(CancellationToken token, Consistency consistency = default)
    {
        if (_known == LayoutStage.Moved) return _known;
        if (await store.GetAsync(_key, new ReadOptions(Consistency: consistency), token) is { } row)
            Note(row.Span is [1 or 2] ? (LayoutStage)row.Span[0] : throw RowFormat.Unreadable(_key));
        return _known;
    }

    /// <summary>Moves all old rows, or waits until another silo has moved them. Must come before a state is written.
    /// </summary>
    /// <exception cref="KeyValueException">Some states may still have their old keys.</exception>
    public Task RequireMovedAsync(CancellationToken token)
    {
        if (_known == LayoutStage.Moved) return Task.CompletedTask;
        lock (_lock)
        {
            if (_move is null or { IsCompleted: true }) _move = runtime.Start(FinishAsync);
            return _move.WaitAsync(token);
        }
    }

    /// <summary>Like <see cref="RequireMovedAsync"/>, but writes nothing if the service has never had a
    /// state.</summary>
    /// <param name="consistency">How to find out whether there is work.</param>
    public async Task MoveAnyAsync(CancellationToken token, Consistency consistency = default)
    {
        if (await ReadAsync(token, consistency) != LayoutStage.Old || await HasOldRowsAsync(consistency, token))
            await RequireMovedAsync(token);
    }

    /// <summary>Whether the service has never had a state. It writes nothing.</summary>
    public async ValueTask<bool> IsUnusedAsync(CancellationToken token) => _known == LayoutStage.Old
        && !await HasOldRowsAsync(default, token) && await ReadAsync(token) == LayoutStage.Old;

    public async Task<bool> HasOldRowsAsync(Consistency consistency, CancellationToken token) =>
        await store.ScanAsync(_oldRows, new ScanOptions(Consistency: consistency, Limit: 1), token).AnyAsync(token);

    /// <summary>Copies a row for <see cref="MoveAsync(KeyValueEntry[], CancellationToken)"/>, without a large value.
    /// </summary>
    public static KeyValueEntry Trim(KeyValueEntry row) =>
        new(row.Key.ToArray(), row.Value.Length <= MostBatchedBytes ? row.Value.ToArray() : default);

    /// <summary>Moves these old rows, whether or not the move has ended. It must have begun.</summary>
    /// <returns>How many rows this call has moved.</returns>
    public async Task<int> MoveAsync(KeyValueEntry[] rows, CancellationToken token) => (await Together.AllAsync(rows
        .Select(row => (Address: StateAddress.Parse(row.Key.Span)!, Row: row)).Where(found => found.Address is not null)
        .Chunk(BatchRows).Select(batch => MoveAsync(batch, token)))).Sum();

    /// <returns>Whether this call has moved the row.</returns>
    private async Task<bool> MoveAsync(StateAddress address, CancellationToken token)
    {
        byte[] old = address.OldRowKey;
        while (await store.ReadAsync(old, default, token) is { } row)
        {
            StoreTransaction move = store.Transaction().RequireVersion(old, row.Version).RequireAbsent(address.RowKey)
                .Delete(old).Put(address.RowKey, row.Value).UseReserve();
            try
            {
                // Only an import of old keys can give a state two rows. The new one then counts, and the old one stays.
                if (await move.CommitAsync(token) is { Conflict: null or { Condition: 1 } } result)
                    return result.Committed;
            }
            catch (OutcomeUnknownException)
            {
                // The next read shows the outcome, which is not that of the caller's own write.
            }
        }
        return false;
    }

    private void Note(LayoutStage stage)
    {
        lock (_lock) _known = stage > _known ? stage : _known;
    }

    private async Task<int> MoveAsync((StateAddress Address, KeyValueEntry Row)[] batch, CancellationToken token)
    {
        StoreLimits limits = await store.GetLimitsAsync(token) ?? new StoreLimits();
        StoreTransaction all = store.Transaction();
        long bytes = 0;
        foreach ((StateAddress address, KeyValueEntry row) in batch)
        {
            // Every write has its own stamp, so the value stands for the version. A large one fails here.
            all.RequireValue(row.Key, row.Value).RequireAbsent(address.RowKey).Delete(row.Key)
                .Put(address.RowKey, row.Value);
            bytes += (2 * row.Value.Length) + (5 * row.Key.Length);
        }
        try
        {
            if (bytes < limits.MaxBatchBytes / 2 && (await all.CommitAsync(token)).Committed) return batch.Length;
        }
        catch (OutcomeUnknownException)
        {
            // The reads of the single rows show the outcome.
        }
        int moved = 0;
        foreach ((StateAddress address, _) in batch) moved += await MoveAsync(address, token) ? 1 : 0;
        return moved;
    }

    private async Task FinishAsync()
    {
        if (await ReadAsync(default) != LayoutStage.Moved && !await mayMove())
        {
            const string Cause = "This service may still have grain states under the keys of version 0.2.0.";
            throw _known == LayoutStage.Old
                ? new UpgradeNeededException(
                    $"{Cause} Its silos convert them once all run "
                    + $"version {FeatureLevel.Of(FeatureLevel.Floor).Program} or later.")
                : new UnavailableException($"{Cause} Its silos are converting them. Try again.");
        }
        while (_known != LayoutStage.Moved)
        {
            if (_known == LayoutStage.Old) await EnterAsync(LayoutStage.Moving, default);
            else if (!await HasOldRowsAsync(default, default)) await EnterAsync(LayoutStage.Moved, default);
            else if (!await TryAlone(MoveAllAsync))
            {
                await runtime.DelayAsync(RecheckPeriod, default);
                await ReadAsync(default);
            }
        }
    }

    /// <summary>Moves all old rows, and ends the move. It must have begun.</summary>
    /// <returns>How many rows this call has moved.</returns>
    private async Task<long> MoveAllAsync(CancellationToken token)
    {
        if (await ReadAsync(token) == LayoutStage.Moved) return 0;
        long count = 0;
        await foreach (KeyValueEntry[] page in store.ScanAsync(_oldRows, default, token).Select(Trim).Chunk(PageRows))
            count += await MoveAsync(page, token);
        await EnterAsync(LayoutStage.Moved, token);
        return count;
    }

    private async Task EnterAsync(LayoutStage stage, CancellationToken token)
    {
        // A restore brings either old rows, or new ones with their own stage.
        StoreTransaction change = store.Transaction().RequireAbsent(ClusterRestore.MarkerKey).UseReserve();
        if (stage == LayoutStage.Moving) change.RequireAbsent(_key);
        try
        {
            if (await change.Put(_key, new[] { (byte)stage }).CommitAsync(token) is { Conflict.Condition: 0 })
                throw new UnavailableException("A restore is unfinished, so the grain states are not ready yet.");
        }
        catch (OutcomeUnknownException)
        {
            // The row shows the outcome. A caller's own write has not been sent yet.
        }
        await ReadAsync(token);
    }
}
