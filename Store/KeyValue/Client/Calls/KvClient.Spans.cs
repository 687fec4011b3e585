using static Orleans.Raft.KeyValue.StoreSpans;

namespace Orleans.Raft.KeyValue;

/// <content>The calls that add a span to their caller's trace, and keep applications from the reserved keys.</content>
public sealed partial class KvClient
{
    public Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value,
        ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default) =>
        Refuses(key) ? RefuseReservedAsync<bool>()
        : EndWith(StartInTrace("Put"), PutCoreAsync(key, value, family, cancellationToken));

    public Task AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> suffix,
        ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default) =>
        Refuses(key) ? RefuseReservedAsync<bool>()
        : EndWith(StartInTrace("Append"), AppendCoreAsync(key, suffix, family, cancellationToken));

    public Task DeleteAsync(ReadOnlyMemory<byte> key, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) =>
        Refuses(key) ? RefuseReservedAsync<bool>()
        : EndWith(StartInTrace("Delete"), DeleteCoreAsync(key, family, cancellationToken));

    public Task<CompareAndSetResult> CompareAndSetAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected,
        ReadOnlyMemory<byte>? replacement, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) =>
        Refuses(key) ? RefuseReservedAsync<CompareAndSetResult>()
        : EndWith(StartInTrace("CompareAndSet"),
            CompareAndSetCoreAsync(key, expected, replacement, family, cancellationToken));

    /// <inheritdoc/>
    public Task<long> IncrementAsync(StoreBytes key, long by = 1, CancellationToken cancellationToken = default) =>
        Refuses(key.Optional ?? default) ? RefuseReservedAsync<long>()
        : EndWith(StartInTrace("Increment"), IncrementCoreAsync(key, by, timeToLive: null, cancellationToken));

    /// <inheritdoc/>
    public Task<long> IncrementAsync(
        StoreBytes key, long by, TimeSpan? timeToLive, CancellationToken cancellationToken = default) =>
        Refuses(key.Optional ?? default) ? RefuseReservedAsync<long>()
        : EndWith(StartInTrace("Increment"), IncrementCoreAsync(key, by, timeToLive, cancellationToken));

    public Task BatchAsync(IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken = default) =>
        Refuses(operations) ? RefuseReservedAsync<bool>()
        : EndWith(StartInTrace("Batch"), BatchCoreAsync(operations, cancellationToken));

    public Task<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
        CancellationToken cancellationToken = default) =>
        EndWith(StartInTrace("Get"), GetCoreAsync(key, options, cancellationToken));

    /// <inheritdoc/>
    public Task<VersionedValue?> ReadAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
        CancellationToken cancellationToken = default) =>
        EndWith(StartInTrace("Read"), ReadCoreAsync(key, options, cancellationToken));

    /// <inheritdoc/>
    public Task<TransactionResult> CommitAsync(
        StoreTransaction transaction, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        if (Refuses(transaction.Writes)) return RefuseReservedAsync<TransactionResult>();
        return transaction.FindAppliedCommit() ?? transaction.Track(
            EndWith(StartInTrace("Commit"), CommitCoreAsync(transaction, cancellationToken)));
    }

    /// <inheritdoc/>
    public Task<long> EnqueueAsync(
        ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        Refuses(prefix) ? RefuseReservedAsync<long>()
        : EndWith(StartInTrace("Enqueue"), EnqueueCoreAsync(prefix, value, cancellationToken));

    /// <inheritdoc/>
    public Task<long> CountAsync(
        KeyRange range, ReadOptions options = default, CancellationToken cancellationToken = default) =>
        EndWith(StartInTrace("Count"), Skips(range)
            ? CountPartsAsync(range, options, cancellationToken)
            : CountCoreAsync(range, options, cancellationToken));

    /// <inheritdoc/>
    public Task<long> DeleteRangeAsync(KeyRange range, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) =>
        Refuses(range) ? RefuseReservedAsync<long>()
        : EndWith(StartInTrace("DeleteRange"), DeleteRangeCoreAsync(range, family, cancellationToken));

    public IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end,
        ScanOptions options = default, CancellationToken cancellationToken = default)
    {
        IAsyncEnumerable<KeyValueEntry> rows = Skips(new KeyRange(start, end))
            ? ScanPartsAsync(new KeyRange(start, end), options, cancellationToken)
            : ScanCoreAsync(start, end, options, cancellationToken);
        return IsInTrace ? Around(static () => StartInTrace("Scan"), rows, CancellationToken.None) : rows;
    }
}
