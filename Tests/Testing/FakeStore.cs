using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Testing;

/// <summary>
/// The base of the tests' stores, which override only the calls that they change. It makes increments, counts, range
/// deletes and callbacks from its other calls, so that an override sees those too. It passes the rest to another store.
/// </summary>
/// <param name="inner">Null if those calls should throw <see cref="NotSupportedException"/>.</param>
public abstract class FakeStore(IKeyValueStore? inner = null) : IKeyValueStore
{
    private const int MaxAttempts = 100;

    protected IKeyValueStore Inner => inner ?? throw new NotSupportedException($"{GetType().Name} lacks this call.");

    public virtual Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value,
        ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default) =>
        Inner.PutAsync(key, value, family, cancellationToken);

    public virtual Task AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> suffix,
        ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default) =>
        Inner.AppendAsync(key, suffix, family, cancellationToken);

    public virtual Task DeleteAsync(ReadOnlyMemory<byte> key, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) => Inner.DeleteAsync(key, family, cancellationToken);

    public virtual Task<CompareAndSetResult> CompareAndSetAsync(ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte>? replacement, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) =>
        Inner.CompareAndSetAsync(key, expected, replacement, family, cancellationToken);

    public virtual Task BatchAsync(IReadOnlyList<WriteOperation> operations,
        CancellationToken cancellationToken = default) => Inner.BatchAsync(operations, cancellationToken);

    public virtual Task<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
        CancellationToken cancellationToken = default) => Inner.GetAsync(key, options, cancellationToken);

    public virtual Task<VersionedValue?> ReadAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
        CancellationToken cancellationToken = default) => Inner.ReadAsync(key, options, cancellationToken);

    public virtual IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end,
        ScanOptions options = default, CancellationToken cancellationToken = default) =>
        Inner.ScanAsync(start, end, options, cancellationToken);

    public virtual Task<long> EnqueueAsync(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default) => Inner.EnqueueAsync(prefix, value, cancellationToken);

    public virtual Task<TransactionResult> CommitAsync(StoreTransaction transaction,
        CancellationToken cancellationToken = default) => Inner.CommitAsync(transaction, cancellationToken);

    public virtual IAsyncEnumerable<Change> WatchAsync(KeyRange range, WatchToken? from = null,
        CancellationToken cancellationToken = default) => Inner.WatchAsync(range, from, cancellationToken);

    public virtual ValueTask<StoreLimits?> GetLimitsAsync(CancellationToken cancellationToken = default) =>
        inner?.GetLimitsAsync(cancellationToken) ?? new(new StoreLimits());

    public Task<long> IncrementAsync(StoreBytes key, long by = 1, CancellationToken cancellationToken = default) =>
        IncrementAsync(key, by, timeToLive: null, cancellationToken);

    public async Task<long> IncrementAsync(
        StoreBytes key, long by, TimeSpan? timeToLive, CancellationToken cancellationToken = default) =>
        (await CommitAsync(new StoreTransaction(this).Increment(key, by, timeToLive), cancellationToken)).Counters[0];

    public async Task<long> CountAsync(
        KeyRange range, ReadOptions options = default, CancellationToken cancellationToken = default)
    {
        var keys = new ScanOptions(options.Family, options.Consistency) { KeysOnly = true };
        return await ScanAsync(range.Start.ToArray(), range.End.ToArray(), keys, cancellationToken)
            .LongCountAsync(cancellationToken);
    }

    public virtual async Task<long> DeleteRangeAsync(KeyRange range, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default)
    {
        long count = 0;
        var keys = new ScanOptions(family) { KeysOnly = true };
        foreach (KeyRange part in ReservedKeys.Spare(new KeyRange(range.Start.ToArray(), range.End.ToArray())))
        {
            await foreach (KeyValueEntry row in ScanAsync(part.Start, part.End, keys, cancellationToken))
            {
                await DeleteAsync(row.Key, family, cancellationToken);
                count++;
            }
        }
        return count;
    }

    public async Task<T> TransactAsync<T>(
        Func<StoreTransaction, Task<T>> work, CancellationToken cancellationToken = default)
    {
        var call = new TransactionCall(lines: null);
        for (int attempt = 1; ; attempt++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            T result = await StoreTransaction.TryWorkAsync(this, work, call, cancellationToken);
            if (call.TakeLoss() is not { } loss) return result;
            if (attempt == MaxAttempts) throw new ConflictException($"All {attempt} attempts conflicted: {loss}.");
        }
    }
}
