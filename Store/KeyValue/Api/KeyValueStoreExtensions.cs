using System.Buffers.Text;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>Convenience calls on top of <see cref="IKeyValueStore"/>. They throw the same exceptions.</summary>
public static class KeyValueStoreExtensions
{
    /// <summary>Begins a transaction; nothing is sent before <see cref="StoreTransaction.CommitAsync"/>.</summary>
    public static StoreTransaction Transaction(this IKeyValueStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        return new StoreTransaction(store);
    }

    /// <inheritdoc cref="IKeyValueStore.TransactAsync"/>
    public static Task TransactAsync(
        this IKeyValueStore store, Func<StoreTransaction, Task> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        return store.TransactAsync(async transaction =>
        {
            await work(transaction);
            return true;
        }, cancellationToken);
    }

    /// <summary>Sets a key's value if the key still has the given version.</summary>
    /// <param name="ifVersion">0 if the key must be missing.</param>
    /// <param name="timeToLive">How long the key lives unless it is written again; null if it never expires.</param>
    public static Task<WriteResult> PutAsync(
        this IKeyValueStore store, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value,
        long ifVersion, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default) =>
        WriteAsync(store.Transaction().RequireVersion(key, ifVersion).Put(key, value, timeToLive), cancellationToken);

    /// <summary>
    /// Sets a key's value if the key still has the given version; 0 means that it must be missing. A null array is
    /// refused.
    /// </summary>
    public static Task<WriteResult> PutAsync<TByte>(this IKeyValueStore store, ReadOnlyMemory<byte> key, TByte[]? value,
        long ifVersion, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default)
        where TByte : struct, IEquatable<byte> =>
        store.PutAsync(key, NullArrays.Require(value), ifVersion, timeToLive, cancellationToken);

    /// <summary>Sets a key's value, which expires after the given time.</summary>
    /// <param name="timeToLive">How long the key lives unless it is written again.</param>
    public static Task PutAsync(this IKeyValueStore store, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value,
        TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        store.Transaction().Put(key, value, timeToLive).CommitAsync(cancellationToken);

    /// <summary>Sets a key's value, which expires after the given time. A null array is refused.</summary>
    public static Task PutAsync<TByte>(this IKeyValueStore store, ReadOnlyMemory<byte> key, TByte[]? value,
        TimeSpan timeToLive, CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        store.PutAsync(key, NullArrays.Require(value), timeToLive, cancellationToken);

    /// <summary>Removes a key if it still has the given version.</summary>
    public static Task<WriteResult> DeleteAsync(this IKeyValueStore store, ReadOnlyMemory<byte> key, long ifVersion,
        CancellationToken cancellationToken = default) =>
        WriteAsync(store.Transaction().RequireVersion(key, ifVersion).Delete(key), cancellationToken);

    /// <summary>
    /// Reads many keys and returns their values in the same order, with null for a missing key. Each key is read
    /// separately. To read several keys as of one moment, use <see cref="IKeyValueStore.TransactAsync"/>.
    /// </summary>
    public static async Task<IReadOnlyList<ReadOnlyMemory<byte>?>> GetManyAsync(this IKeyValueStore store,
        IEnumerable<ReadOnlyMemory<byte>> keys, ReadOptions options = default,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        Task<ReadOnlyMemory<byte>?>[] reads = [.. keys.Select(key => store.GetAsync(key, options, cancellationToken))];
        await Tasks.AwaitAllAsync(reads);
        return Array.ConvertAll(reads, read => read.Result);
    }

    /// <summary>
    /// Reads the keys and values of a range in key order, across all groups. Each page of rows is read at its own
    /// moment, so the scan is not a snapshot.
    /// </summary>
    public static IAsyncEnumerable<KeyValueEntry> ScanAsync(this IKeyValueStore store, KeyRange range,
        ScanOptions options = default, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        return store.ScanAsync(range.Start, range.End, options, cancellationToken);
    }

    /// <summary>
    /// Adds to the decimal integer that a key holds, at most once, unless the sum would pass a bound. Such a refusal is
    /// a result, and changes nothing. A missing key counts as 0.
    /// </summary>
    /// <param name="min">The least sum that is allowed; null for no such bound.</param>
    /// <param name="max">The greatest sum that is allowed; null for no such bound.</param>
    /// <param name="timeToLive">Applies only if the increment creates the key.</param>
    /// <exception cref="CounterException">The value is no such integer, or would overflow on a side that has no bound;
    /// nothing was changed.</exception>
    /// <exception cref="UpgradeNeededException">The cluster cannot use the formats of 0.8.0 yet.</exception>
    public static async Task<CounterResult> IncrementWithinAsync(this IKeyValueStore store, StoreBytes key, long by,
        long? min = null, long? max = null, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default)
    {
        StoreTransaction increment = store.Transaction().IncrementWithin(key, by, min, max, timeToLive);
        return (await increment.CommitAsync(cancellationToken)).ToCounter();
    }

    /// <summary>Gives a key a new time to live and a new version, and keeps its value.</summary>
    /// <param name="timeToLive">Null if the key should never expire.</param>
    /// <returns>False if the key is missing.</returns>
    public static async Task<bool> RenewAsync(
        this IKeyValueStore store, StoreBytes key, TimeSpan? timeToLive, CancellationToken cancellationToken = default) =>
        (await store.Transaction().Renew(key, timeToLive).CommitAsync(cancellationToken)).Versions[0] != 0;

    /// <summary>
    /// Reads a range as <see cref="StoreTransaction.ScanAsync"/> does, with the same limits. A later transaction can
    /// require by the stamp that the range has not changed.
    /// </summary>
    public static Task<StampedRows> ScanWithStampAsync(this IKeyValueStore store, KeyRange range, ScanOptions options = default,
        CancellationToken cancellationToken = default) => store.Transaction().ScanWithStampAsync(range, options, cancellationToken);

    // The low priorities keep `default`, `null` and `[]` as arguments from becoming ambiguous.

    /// <inheritdoc cref="GetManyAsync(IKeyValueStore, IEnumerable{ReadOnlyMemory{byte}}, ReadOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<IReadOnlyList<ReadOnlyMemory<byte>?>> GetManyAsync(this IKeyValueStore store,
        IEnumerable<string> keys, ReadOptions options = default, CancellationToken cancellationToken = default) =>
        store.GetManyAsync([.. keys.Select(key => (ReadOnlyMemory<byte>)Text.Encode(key))], options, cancellationToken);

    /// <summary>Continues a scan behind a row, in the direction that the options name.</summary>
    /// <param name="after">The row's <see cref="KeyValueEntry.Cursor"/>; null or empty to start at the beginning.</param>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<KeyValueEntry> ScanAsync(this IKeyValueStore store, KeyRange range, string? after,
        ScanOptions options = default, CancellationToken cancellationToken = default)
    {
        if (string.IsNullOrEmpty(after)) return store.ScanAsync(range, options, cancellationToken);
        if (!Base64Url.IsValid(after) || Base64Url.DecodeFromChars(after) is not [_, ..] key || !range.Contains(key))
            throw new KeyValueArgumentException("BadArgument", $"'{after}' is not the Cursor of a row in this range.");
        if (options.Reverse) return store.ScanAsync(range with { End = key }, options, cancellationToken);
        // The key after this one may be too long for a bound, so the scan begins at the row, and skips it.
        return SkipAsync(cancellationToken);

        async IAsyncEnumerable<KeyValueEntry> SkipAsync([EnumeratorCancellation] CancellationToken token)
        {
            int left = options.Limit, limit = left is > 0 and < int.MaxValue ? left + 1 : left;
            await foreach (KeyValueEntry row in store.ScanAsync(range with { Start = key }, options with { Limit = limit }, token))
            {
                if (row.Key.Span.SequenceEqual(key)) continue;
                yield return row;
                if (left > 0 && --left == 0) break;
            }
        }
    }

    /// <param name="transaction">Has one write.</param>
    internal static async Task<WriteResult> WriteAsync(
        StoreTransaction transaction, CancellationToken cancellationToken)
    {
        TransactionResult result = await transaction.CommitAsync(cancellationToken);
        return result.Conflict is { } conflict
            ? new WriteResult(Applied: false, conflict.Version)
            : new WriteResult(Applied: true, result.Versions[0]);
    }
}
