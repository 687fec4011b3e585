using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>A record as it was read.</summary>
/// <param name="Value">Null if the record was cleared.</param>
/// <param name="Head">The row under the record's key.</param>
internal sealed record StoredRecord(ReadOnlyMemory<byte>? Value, RecordVersion Version, VersionedValue Head);

/// <summary>The result of a conditional write.</summary>
/// <param name="Version">The new version or, after a conflict, the version number that is currently stored.</param>
/// <param name="Refusal">The caller's own condition that failed, if one did.</param>
internal readonly record struct RecordWrite(bool Applied, RecordVersion Version, TransactionConflict? Refusal = null);

/// <summary>
/// Keeps records: values of any size that change atomically. A small value takes one row and one write. A large one is
/// uploaded in chunks, and one transaction then replaces the record's head and deletes the old chunks.
/// </summary>
internal sealed class RecordStore(IKeyValueStore store)
{
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private static readonly StoreLimits DefaultLimits = new();

    private readonly ChunkStore _chunks = new(store);

    // The largest value that fits one row, once the store has told its limits. They never change.
    private int _inlineBytes = -1;

    /// <summary>Whether a write without an answer is repeated until its outcome is known.</summary>
    public bool AwaitsOutcomes { get; init; }

    /// <summary>Reads a record; null if it is missing.</summary>
    /// <exception cref="InvalidDataException">Rows of the record were changed from outside.</exception>
    public async Task<StoredRecord?> ReadAsync(byte[] key, CancellationToken token)
    {
        long incomplete = 0;
        while (await store.ReadAsync(key, default, token) is { } row)
        {
            if (row.Version == incomplete)
            {
                throw new InvalidDataException($"A chunk of '{ProviderKeys.Describe(key)}' is missing or damaged. "
                    + $"Restore the keys that begin with '{ChunkSet.ChunkPrefix}', or delete this key.");
            }
            var head = RecordHead.Decode(key, row.Value);
            var version = new RecordVersion(row.Version, HasChunks: head.Chunks is not null);
            if (head.Chunks is null) return new StoredRecord(head.Value, version, row);
            if (await _chunks.ReadAsync(head.Chunks, token) is { } value) return new StoredRecord(value, version, row);
            // A writer may have replaced the record while its chunks were read.
            incomplete = row.Version;
        }
        return null;
    }

    /// <summary>Reads a record's version without its chunks.</summary>
    public async Task<RecordVersion> VersionOfAsync(byte[] key, CancellationToken token) =>
        await store.ReadAsync(key, default, token) is { } row
            ? new RecordVersion(row.Version, HasChunks: RecordHead.Decode(key, row.Value).Chunks is not null)
            : default;

    /// <summary>Writes a record if it still has the expected version.</summary>
    /// <param name="stamp">Must differ from that of every other write; null for a random one.</param>
    /// <param name="useReserve">Whether a full store must take this write too.</param>
    /// <param name="also">Adds conditions and writes to the transaction that changes the record.</param>
    public Task<RecordWrite> WriteAsync(byte[] key, ReadOnlyMemory<byte> value, RecordVersion expected,
        CancellationToken token, long? stamp = null, bool useReserve = false, Action<StoreTransaction>? also = null) =>
        value.Length <= _inlineBytes
            ? ReplaceHeadAsync(key, RecordHead.Inline(value.Span, stamp), chunks: null, expected,
            useReserve, also, token)
            : UploadAndWriteAsync(key, value, expected, stamp, useReserve, also, token);

    /// <summary>
    /// Gives a record a new version and keeps its value, so that no write that expects an earlier version can succeed.
    /// The row keeps its size and its chunks. A missing record becomes a cleared one.
    /// </summary>
    /// <param name="read">The record as it was read; null if it was missing.</param>
    /// <param name="stamp">Must be new. Otherwise an earlier writer that got no answer would take this row for its own
    /// write, and go on with the new version.</param>
    /// <returns>The record with its new version; null if it has changed since it was read.</returns>
    public async Task<StoredRecord?> FenceAsync(
        byte[] key, StoredRecord? read, long stamp, CancellationToken token, Action<StoreTransaction>? also = null)
    {
        byte[] head = read is null ? RecordHead.Cleared(stamp) : RecordHead.Restamp(read.Head.Value.Span, stamp);
        RecordVersion old = read?.Version ?? default;
        StoreTransaction fence = store.Transaction().RequireVersion(key, old.Number).Put(key, head).UseReserve();
        also?.Invoke(fence);
        if (await CommitAsync(fence, key, head, token) is not { Committed: true, Versions: [long version] })
            return null;
        return new StoredRecord(read?.Value, old with { Number = version }, new VersionedValue(head, version, null));
    }

    /// <summary>Removes a record's value if the record still has the expected version.</summary>
    /// <param name="delete">If false, an empty row stays, so that the record keeps a version.</param>
    /// <param name="also">Adds conditions and writes to the transaction that changes the record.</param>
    public Task<RecordWrite> ClearAsync(byte[] key, RecordVersion expected, bool delete, CancellationToken token,
        Action<StoreTransaction>? also = null, long? stamp = null) => ReplaceHeadAsync(
        key, delete ? null : RecordHead.Cleared(stamp), chunks: null, expected, useReserve: true, also, token);

    /// <summary>
    /// Writes a record regardless of its version. The marker row of its chunks is kept, so the sweep removes the chunks
    /// if the record expires or is deleted like an ordinary row. Do not use both this method and
    /// <see cref="WriteAsync"/> on the same key.
    /// </summary>
    public async Task OverwriteAsync(
        byte[] key, ReadOnlyMemory<byte> value, TimeSpan? timeToLive, CancellationToken token)
    {
        if (await UploadIfLargeAsync(key, value, useReserve: false, token) is not { } chunks)
        {
            await store.Transaction().Put(key, RecordHead.Inline(value.Span), timeToLive).CommitAsync(token);
            return;
        }
        ChunkSet? replaced = await _chunks.FindAsync(key, token);
        StoreTransaction transaction = store.Transaction().Put(key, RecordHead.Chunked(chunks), timeToLive);
        if (replaced is not null) ChunkStore.Delete(transaction, replaced).Delete(replaced.MarkerKey);
        TransactionResult result = await ChunkStore.EndLease(transaction, chunks).CommitAsync(token);
        if (!result.Committed) throw ChunkStore.Interrupted(key);
    }

    private async Task<RecordWrite> UploadAndWriteAsync(byte[] key, ReadOnlyMemory<byte> value, RecordVersion expected,
        long? stamp, bool useReserve, Action<StoreTransaction>? also, CancellationToken token)
    {
        ChunkSet? chunks = await UploadIfLargeAsync(key, value, useReserve, token);
        byte[] head = chunks is null ? RecordHead.Inline(value.Span, stamp) : RecordHead.Chunked(chunks, stamp);
        return await ReplaceHeadAsync(key, head, chunks, expected, useReserve, also, token);
    }

    private async ValueTask<ChunkSet?> UploadIfLargeAsync(
        byte[] key, ReadOnlyMemory<byte> value, bool useReserve, CancellationToken token)
    {
        StoreLimits limits = await store.GetLimitsAsync(token) ?? DefaultLimits;
        if (value.Length <= (_inlineBytes = limits.MaxValueBytes - RecordHead.HeaderBytes)) return null;
        ChunkSet chunks = ChunkStore.Plan(value.Length, limits);
        limits.Check(key, RecordHead.Chunked(chunks));
        await _chunks.UploadAsync(key, chunks, value, useReserve, token);
        return chunks;
    }

    private async Task<RecordWrite> ReplaceHeadAsync(byte[] key, byte[]? head, ChunkSet? chunks,
        RecordVersion expected, bool useReserve, Action<StoreTransaction>? also, CancellationToken token)
    {
        StoreTransaction transaction = _chunks.Begin(useReserve).RequireVersion(key, expected.Number);
        if (head is null) transaction.Delete(key);
        else transaction.Put(key, head);
        also?.Invoke(transaction);
        int conditions = transaction.Conditions.Count;
        // FindAsync may return the chunks of a newer version. They are not deleted, because the transaction's version
        // check fails in that case.
        if (expected.HasChunks && await _chunks.FindAsync(key, token) is { } old) ChunkStore.Delete(transaction, old);
        if (chunks is not null) ChunkStore.EndLease(transaction, chunks).Delete(chunks.MarkerKey);

        TransactionResult result = await CommitAsync(transaction, key, head, token);
        if (result.Conflict is not { } conflict)
            return new RecordWrite(Applied: true, head is null ? default : new(result.Versions[0], chunks is not null));
        if (chunks is not null) await _chunks.DiscardAsync(chunks, token);
        if (conflict.Condition == 0) return new RecordWrite(Applied: false, new(conflict.Version, HasChunks: false));
        return conflict.Condition < conditions
            ? new RecordWrite(Applied: false, expected, conflict)
            : throw ChunkStore.Interrupted(key);
    }

    /// <summary>Commits a transaction whose first write sets or deletes a record's head.</summary>
    private async Task<TransactionResult> CommitAsync(
        StoreTransaction transaction, byte[] key, byte[]? head, CancellationToken token)
    {
        try
        {
            return await transaction.CommitAsync(token);
        }
        catch (OutcomeUnknownException) when (AwaitsOutcomes)
        {
            return await AwaitOutcomeAsync(transaction, key, head, token);
        }
        catch (OutcomeUnknownException)
        {
            if (await FindOwnWriteAsync(key, head, token) is not { } version) throw;
            return new TransactionResult(Conflict: null, [version]);
        }
    }

    /// <summary>The transaction's condition lets only one attempt through, and the row shows whether one was.</summary>
    private async Task<TransactionResult> AwaitOutcomeAsync(
        StoreTransaction transaction, byte[] key, byte[]? head, CancellationToken token)
    {
        while (true)
        {
            try
            {
                TransactionResult result = await transaction.CommitAsync(token);
                return !result.Committed
                    && VersionIfOwn(await store.ReadAsync(key, default, token), head) is { } version
                    ? new TransactionResult(Conflict: null, [version])
                    : result;
            }
            catch (KeyValueException failure) when (failure is UnavailableException or OutcomeUnknownException)
            {
                await Task.Delay(RetryPause, token);
            }
        }
    }

    private static long? VersionIfOwn(VersionedValue? row, byte[]? head) => head is null
        ? row is null ? 0 : null
        : row?.Value.Span.SequenceEqual(head) == true ? row.Version : null;

    /// <summary>
    /// Checks whether a write that got no answer was applied. Returns the resulting version, or null if the outcome is
    /// still unknown.
    /// </summary>
    private async Task<long?> FindOwnWriteAsync(byte[] key, byte[]? head, CancellationToken token)
    {
        try
        {
            return VersionIfOwn(await store.ReadAsync(key, default, token), head);
        }
        catch (UnavailableException)
        {
            // Do not rethrow. UnavailableException would tell the caller that nothing was changed, but the original
            // write may have been applied.
            return null;
        }
    }
}
