using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>Gives providers and operators' tools the access to reserved keys that applications lack.</summary>
internal static class ProviderAccess
{
    /// <summary>One store has one wrapper, so that its users can share what they keep for each store.</summary>
    private static readonly ConditionalWeakTable<IKeyValueStore, ProviderStore> s_wrappers = [];

    public static IKeyValueStore ForProviders(this IKeyValueStore store) => store switch
    {
        KvClient client => client.ForProviders(),
        ProviderStore => store,
        _ => s_wrappers.GetValue(store, own => new ProviderStore(own)),
    };
}

/// <summary>
/// Lets providers write through an application's own <see cref="IKeyValueStore"/>. Such a class usually passes its
/// calls on to the client for applications, so this one marks the writes for that client.
/// </summary>
internal sealed class ProviderStore(IKeyValueStore own) : IKeyValueStore
{
    private static readonly AsyncLocal<bool> s_isCalling = new();

    /// <summary>Whether the present call comes from a provider.</summary>
    public static bool IsCalling => s_isCalling.Value;

    public Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, ColumnFamily family,
        CancellationToken cancellationToken) => Mark(() => own.PutAsync(key, value, family, cancellationToken));

    public Task AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> suffix, ColumnFamily family,
        CancellationToken cancellationToken) => Mark(() => own.AppendAsync(key, suffix, family, cancellationToken));

    public Task DeleteAsync(ReadOnlyMemory<byte> key, ColumnFamily family, CancellationToken cancellationToken) =>
        Mark(() => own.DeleteAsync(key, family, cancellationToken));

    public Task<CompareAndSetResult> CompareAndSetAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected,
        ReadOnlyMemory<byte>? replacement, ColumnFamily family, CancellationToken cancellationToken) =>
        Mark(() => own.CompareAndSetAsync(key, expected, replacement, family, cancellationToken));

    public Task<long> IncrementAsync(StoreBytes key, long by, CancellationToken cancellationToken) =>
        Mark(() => own.IncrementAsync(key, by, cancellationToken));

    public Task<long> IncrementAsync(
        StoreBytes key, long by, TimeSpan? timeToLive, CancellationToken cancellationToken) =>
        Mark(() => own.IncrementAsync(key, by, timeToLive, cancellationToken));

    public Task BatchAsync(IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken) =>
        Mark(() => own.BatchAsync(operations, cancellationToken));

    public Task<long> DeleteRangeAsync(KeyRange range, ColumnFamily family, CancellationToken cancellationToken) =>
        Mark(() => own.DeleteRangeAsync(range, family, cancellationToken));

    public Task<long> EnqueueAsync(
        ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> value, CancellationToken cancellationToken) =>
        Mark(() => own.EnqueueAsync(prefix, value, cancellationToken));

    public Task<TransactionResult> CommitAsync(StoreTransaction transaction, CancellationToken cancellationToken) =>
        Mark(() => own.CommitAsync(transaction, cancellationToken));

    public Task<T> TransactAsync<T>(Func<StoreTransaction, Task<T>> work, CancellationToken cancellationToken) =>
        Mark(() => own.TransactAsync(work, cancellationToken));

    public Task<ReadOnlyMemory<byte>?> GetAsync(
        ReadOnlyMemory<byte> key, ReadOptions options, CancellationToken cancellationToken) =>
        own.GetAsync(key, options, cancellationToken);

    public Task<VersionedValue?> ReadAsync(
        ReadOnlyMemory<byte> key, ReadOptions options, CancellationToken cancellationToken) =>
        own.ReadAsync(key, options, cancellationToken);

    public IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end,
        ScanOptions options, CancellationToken cancellationToken) =>
        own.ScanAsync(start, end, options, cancellationToken);

    public Task<long> CountAsync(KeyRange range, ReadOptions options, CancellationToken cancellationToken) =>
        own.CountAsync(range, options, cancellationToken);

    public IAsyncEnumerable<Change> WatchAsync(KeyRange range, WatchToken? from, CancellationToken cancellationToken) =>
        own.WatchAsync(range, from, cancellationToken);

    public ValueTask<StoreLimits?> GetLimitsAsync(CancellationToken cancellationToken) =>
        own.GetLimitsAsync(cancellationToken);

    /// <summary>The mark stays with the work that the call begins, and the caller is left as it was.</summary>
    private static TTask Mark<TTask>(Func<TTask> call) where TTask : Task
    {
        bool before = s_isCalling.Value;
        s_isCalling.Value = true;
        try
        {
            return call();
        }
        finally
        {
            s_isCalling.Value = before;
        }
    }
}
