using System.ComponentModel;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// The store, for Orleans applications. Every grain key leads to the same store: call <c>GetGrain&lt;IKvGrain&gt;(0)</c>.
/// </summary>
/// <remarks>
/// A call that fails throws <see cref="KvGrainException"/>, whose <see cref="KvGrainException.Code"/> says whether the
/// write was applied. With <c>AddOrleansRaftClient</c>, calls go to their leaders in batches, and a lost write is retried
/// safely, so that it is applied at most once. Without that package, call <c>AddKvGrainFailover</c>, or else each grain
/// key keeps to one gateway. Reads are linearizable by default. <see cref="KvGrainExtensions"/> adds conditional
/// writes, time to live and watches.
/// </remarks>
[Alias("Orleans.Raft.IKvGrain")]
public interface IKvGrain : IGrainWithIntegerKey
{
    /// <summary>Sets a key's value.</summary>
    /// <param name="key">1 byte to 4 KiB.</param>
    /// <param name="value">0 to 1 MiB. Null is refused.</param>
    [Alias("Put"), StoreCall(CallKind.Write), NullRefused]
    Task Put(byte[] key, byte[] value, KvFamily family = KvFamily.Default);

    /// <summary>The value of a key, or null.</summary>
    [Alias("Get"), StoreCall(CallKind.Read)]
    Task<byte[]?> Get(byte[] key, KvFamily family = KvFamily.Default,
        KvConsistency consistency = KvConsistency.Linearizable);

    /// <summary>Removes a key. A missing key is not an error.</summary>
    [Alias("Delete"), StoreCall(CallKind.Write)]
    Task Delete(byte[] key, KvFamily family = KvFamily.Default);

    /// <summary>Adds bytes to the end of a key's value. A missing key counts as an empty value.</summary>
    [Alias("Append"), StoreCall(CallKind.Write), NullRefused]
    Task Append(byte[] key, byte[] suffix, KvFamily family = KvFamily.Default);

    /// <summary>Replaces the value of a key if it equals <paramref name="expected"/>.</summary>
    /// <param name="expected">Null if the key must be missing.</param>
    /// <param name="replacement">Null to remove the key.</param>
    [Alias("CompareAndSet"), StoreCall(CallKind.Write)]
    Task<KvCompareAndSetResult> CompareAndSet(byte[] key, byte[]? expected,
        byte[]? replacement, KvFamily family = KvFamily.Default);

    /// <summary>Applies all writes or none, whatever groups own the keys.</summary>
    [Alias("Batch"), StoreCall(CallKind.Write), NullRefused]
    Task Batch(KvWrite[] writes);

    /// <summary>Reads a page of a range. Pass its <see cref="KvPage.Next"/> to read the next page.</summary>
    [Alias("Scan"), StoreCall(CallKind.Read)]
    Task<KvPage> Scan(KvScan scan);

    /// <summary>
    /// Removes the keys of a range, and returns their number. Each key is removed at one moment during the call, but
    /// not all at the same. Keys that begin with <c>~orleans/</c> stay, and a range of only such keys is refused.
    /// </summary>
    [Alias("DeleteRange"), StoreCall(CallKind.Write), CheckedCall, ResponseTimeout("00:05:00")]
    Task<long> DeleteRange(KvRange range, KvFamily family = KvFamily.Default);

    /// <summary>Counts the keys that a scan of the range would return. Like a scan, it is not a snapshot.</summary>
    [Alias("Count"), StoreCall(CallKind.Read), CheckedCall, ResponseTimeout("00:05:00")]
    Task<long> Count(KvRange range, KvFamily family = KvFamily.Default,
        KvConsistency consistency = KvConsistency.Linearizable);

    /// <summary>
    /// The value of a key with its version and its remaining time to live; null if the key is missing.
    /// </summary>
    [Alias("Read"), StoreCall(CallKind.Read), CheckedCall]
    Task<KvVersionedValue?> Read(byte[] key, KvFamily family = KvFamily.Default,
        KvConsistency consistency = KvConsistency.Linearizable);

    /// <summary>
    /// Reads several keys, each possibly at a different point in time. To read them atomically, use
    /// <c>Transact</c> of <see cref="KvGrainExtensions"/>.
    /// </summary>
    /// <param name="keys">At most 10,000 keys. Their values must not exceed 16 MiB in total.</param>
    /// <returns>One item for each key, in the same order; null for a missing key.</returns>
    [Alias("ReadMany"), StoreCall(CallKind.Read), CheckedCall]
    Task<KvVersionedValue?[]> ReadMany(byte[][] keys, KvFamily family = KvFamily.Default,
        KvConsistency consistency = KvConsistency.Linearizable);

    /// <summary>
    /// Applies a transaction's writes atomically if all its conditions hold, whatever groups own the keys. It takes
    /// effect at one moment between call and answer.
    /// </summary>
    /// <param name="transaction">At least one condition or write, and at most 4 MiB.</param>
    [Alias("Commit"), StoreCall(CallKind.Write), CheckedCall]
    Task<KvTransactionResult> Commit(KvTransaction transaction);

    /// <summary>
    /// Waits up to five seconds for changes in a range. Pass the page's <see cref="KvChangePage.Next"/> to get the
    /// following changes. A failed call can safely be retried. <see cref="KvGrainExtensions.Watch"/> handles the paging
    /// and the retries for you.
    /// </summary>
    [Alias("GetChanges"), StoreCall(CallKind.Read), CheckedCall, ResponseTimeout("00:00:08")]
    Task<KvChangePage> GetChanges(KvWatch watch);

    // This method cannot move to a separate interface: Orleans identifies a method by its interface and name, and
    // released clients call it on this interface.
    /// <summary>
    /// Runs a batch in one group, together with batches from other callers. This method is for the client library;
    /// applications use the library's <c>IKeyValueStore</c>. The outcome of the batch is reported in the reply, not as
    /// an exception.
    /// </summary>
    /// <param name="group">The group's number.</param>
    /// <param name="kind">The store's <c>RequestKind</c>.</param>
    /// <param name="batch">Commands or reads in the store's own format.</param>
    [Alias("Execute"), StoreCall(CallKind.Batches), ResponseTimeout("00:00:02")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    Task<GroupReplyMessage> Execute(uint group, byte kind, [Immutable] byte[] batch);
}
