using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Leaves the outcome of some commits unknown: the answer is lost, or the request arrives only before a later call.
/// The simulator's own faults rarely outlast a client's retries.
/// </summary>
internal sealed class LossyStore(IKeyValueStore store, Random random) : IKeyValueStore
{
    private StoreTransaction? _late;
    private bool _isCutOff;

    public async Task<TransactionResult> CommitAsync(StoreTransaction transaction, CancellationToken cancellationToken)
    {
        await DeliverLateAsync();
        if (random.Next(6) > 0) return await store.CommitAsync(transaction, cancellationToken);
        if (random.Next(3) == 0) _late = transaction;
        else await store.CommitAsync(transaction, cancellationToken);
        _isCutOff = random.Next(4) > 0;
        throw new OutcomeUnknownException("The simulator has withheld the answer.");
    }

    public async Task<VersionedValue?> ReadAsync(
        ReadOnlyMemory<byte> key, ReadOptions options, CancellationToken cancellationToken)
    {
        (bool wasCutOff, _isCutOff) = (_isCutOff, false);
        if (wasCutOff) throw new UnavailableException("The simulator has cut the connection.");
        await DeliverLateAsync();
        return await store.ReadAsync(key, options, cancellationToken);
    }

    public Task<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, ReadOptions options,
        CancellationToken cancellationToken) => store.GetAsync(key, options, cancellationToken);

    public IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end,
        ScanOptions options, CancellationToken cancellationToken) => store.ScanAsync(start, end, options, cancellationToken);

    public Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, ColumnFamily family,
        CancellationToken cancellationToken) => store.PutAsync(key, value, family, cancellationToken);

    public Task AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> suffix, ColumnFamily family,
        CancellationToken cancellationToken) => store.AppendAsync(key, suffix, family, cancellationToken);

    public Task DeleteAsync(ReadOnlyMemory<byte> key, ColumnFamily family, CancellationToken cancellationToken) =>
        store.DeleteAsync(key, family, cancellationToken);

    public Task<long> DeleteRangeAsync(KeyRange range, ColumnFamily family, CancellationToken cancellationToken) =>
        store.DeleteRangeAsync(range, family, cancellationToken);

    public Task<CompareAndSetResult> CompareAndSetAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected,
        ReadOnlyMemory<byte>? replacement, ColumnFamily family, CancellationToken cancellationToken) =>
        store.CompareAndSetAsync(key, expected, replacement, family, cancellationToken);

    public Task BatchAsync(IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken) =>
        store.BatchAsync(operations, cancellationToken);

    public ValueTask<StoreLimits?> GetLimitsAsync(CancellationToken cancellationToken) =>
        store.GetLimitsAsync(cancellationToken);

    private async Task DeliverLateAsync()
    {
        if (_late is not { } late || random.Next(2) == 0) return;
        _late = null;
        await store.CommitAsync(late, CancellationToken.None);
    }
}
