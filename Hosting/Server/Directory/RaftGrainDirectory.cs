using Microsoft.Extensions.Logging;
using Orleans.GrainDirectory;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Keeps each grain's address in a row that changes only by compare-and-set.</summary>
/// <param name="store">Lazy, because the store needs the Orleans runtime, which needs its directories.</param>
/// <param name="stopping">Cancelled when this silo begins to stop.</param>
internal sealed partial class RaftGrainDirectory(
    Lazy<IKeyValueStore> store, GrainKeys keys, ILogger logger, CancellationToken stopping = default) : IGrainDirectory
{
    private const int ConcurrentRemovals = 64;

    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(1);

    private volatile bool _isStoreSlow;

    /// <summary>Whether the store serves no application. A call then reaches the activation, which says why, without a wait.</summary>
    public Func<bool> IsClosed { get; init; } = () => false;

    private IKeyValueStore Store => store.Value;

    public Task<GrainAddress?> Register(GrainAddress address) => Register(address, previousAddress: null);

    public async Task<GrainAddress?> Register(GrainAddress address, GrainAddress? previousAddress)
    {
        try
        {
            return await RegisterOnceAsync(address, previousAddress);
        }
        catch (OutcomeUnknownException)
        {
            // If the first attempt was applied, the second one finds this address and returns it.
            return await RegisterOnceAsync(address, previousAddress);
        }
    }

    public async Task<GrainAddress?> Lookup(GrainId grainId)
    {
        if (IsClosed()) return null;
        byte[] key = keys.Of(grainId);
        return await Store.GetAsync(key) is { } row ? GrainRows.DecodeAddress(key, row) : null;
    }

    public async Task Unregister(GrainAddress address)
    {
        if (IsClosed()) return;
        Task removal = RemoveIfRegisteredAsync(address);
        using var limit = new CancellationTokenSource();
        using CancellationTokenRegistration onStop =
            stopping.Register(() => limit.CancelAfter(_isStoreSlow ? TimeSpan.Zero : StopPatience));
        try
        {
            await removal.WaitAsync(limit.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            // The store has no majority when the last silos stop. That is harmless, because Orleans ignores the
            // registrations of a stopped silo.
            _isStoreSlow = true;
            removal.Ignore();
        }
    }

    /// <summary>
    /// Orleans calls this on every silo, and ignores the registrations of dead silos anyway. So they are left to
    /// <see cref="DirectorySweeper"/>, which scans the directory once for all silos.
    /// </summary>
    public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;

    /// <summary>Removes the registrations that match, unless they are replaced meanwhile.</summary>
    public Task RemoveAllAsync(Func<GrainAddress, bool> matches, CancellationToken token) => Together.ForEachAsync(
        Store.ScanAsync(keys.All, default, token).Where(row => TryDecode(row) is { } address && matches(address)),
        ConcurrentRemovals, row => RemoveAsync(row, token), token);

    /// <summary>Does not wake an idle group.</summary>
    public ValueTask<bool> MayHaveRowsAsync(CancellationToken token) =>
        Store.ScanAsync(keys.All, new ScanOptions(Consistency: Consistency.Stale, Limit: 1), token).AnyAsync(token);

    private async Task<GrainAddress> RegisterOnceAsync(GrainAddress address, GrainAddress? previous)
    {
        byte[] key = keys.Of(address.GrainId);
        byte[] row = GrainRows.Encode(address);
        ReadOnlyMemory<byte>? expected = null;
        while (true)
        {
            CompareAndSetResult result = await ReplaceAsync(key, expected, row);
            if (result.Applied) return address;
            expected = result.Current;
            if (expected is not { } found) continue;
            GrainAddress registered = GrainRows.DecodeAddress(key, found);
            if (!registered.Equals(previous)) return registered;
        }
    }

    /// <summary>Works on a full store too, because no grain could be read or cleared otherwise.</summary>
    private async Task<CompareAndSetResult> ReplaceAsync(byte[] key, ReadOnlyMemory<byte>? expected, byte[] row)
    {
        try
        {
            return await Store.CompareAndSetAsync(key, expected, row);
        }
        catch (StoreFullException)
        {
            StoreTransaction replace = Store.Transaction().UseReserve().Put(key, row);
            replace = expected is { } old ? replace.RequireValue(key, old) : replace.RequireAbsent(key);
            return (await replace.CommitAsync()).Committed
                ? new CompareAndSetResult(Applied: true, row)
                : new CompareAndSetResult(Applied: false, await Store.GetAsync(key));
        }
    }

    private GrainAddress? TryDecode(KeyValueEntry row)
    {
        try
        {
            return GrainRows.DecodeAddress(row.Key, row.Value);
        }
        catch (InvalidDataException failure)
        {
            LogUnreadable(logger, failure.Message);
            return null;
        }
    }

    private async Task RemoveIfRegisteredAsync(GrainAddress address)
    {
        byte[] key = keys.Of(address.GrainId);
        if (await Store.GetAsync(key) is { } row && GrainRows.DecodeAddress(key, row).Equals(address))
            await RemoveAsync(new KeyValueEntry(key, row), CancellationToken.None);
    }

    private async Task RemoveAsync(KeyValueEntry row, CancellationToken token) =>
        await Store.CompareAndSetAsync(row.Key, row.Value, replacement: null, cancellationToken: token);

    [LoggerMessage(631, LogLevel.Error, "Skipped a row of the grain directory. {Reason}")]
    private static partial void LogUnreadable(ILogger logger, string reason);
}
