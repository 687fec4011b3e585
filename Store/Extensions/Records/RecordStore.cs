using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>A record as it was read.</summary>
/// <param name="Value">Null if the record was cleared.</param>
/// <param name="Head">The row under the record's key.</param>
internal sealed record StoredRecord(ReadOnlyMemory<byte>? Value, RecordVersion Version, VersionedValue Head);

/// <summary>The result of a conditional write.</summary>
/// <param name="Version">The new version or, after a conflict, the version number that is currently stored.</param>
/// <param name="Refusal">The condition that failed, unless that is the version of this record.</param>
internal readonly record struct RecordWrite(bool Applied, RecordVersion Version, Refusal? Refusal = null);

/// <summary>A change of one record that is ready to be committed. Its chunks are uploaded, but not yet in use.</summary>
/// <param name="Head">The record's next row; null if the row is deleted.</param>
/// <param name="Plan">Begins with the record's own condition and write. Others may add to it.</param>
internal readonly record struct RecordPlan(
    byte[] Key, byte[]? Head, ChunkSet? Chunks, RecordVersion Expected, WritePlan Plan)
{
    /// <inheritdoc cref="RecordVersion.IsFleeting"/>
    public bool IsFleeting { get; init; }
}

/// <summary>
/// Keeps records: values of any size that change atomically. A small value takes one row and one write. A large one is
/// uploaded in chunks, and one transaction then replaces the record's head and deletes the old chunks.
/// </summary>
internal sealed class RecordStore(IKeyValueStore store, ProviderRuntime? runtime = null)
{
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private static readonly StoreLimits DefaultLimits = new();

    private readonly ChunkStore _chunks = new(store, runtime);

    // The largest value that fits one row, once the store has told its limits. They never change.
    private int _inlineBytes = -1;

    public IKeyValueStore Store => store;

    public ProviderRuntime Runtime { get; } = runtime ?? ProviderRuntime.System;

    /// <summary>The client that commits the records; null if the store is of another class.</summary>
    public KvClient? Client { get; } = store as KvClient;

    /// <summary>Whether a write without an answer is repeated until its outcome is known.</summary>
    public bool AwaitsOutcomes { get; init; }

    /// <summary>False if the value needs chunks, and until a first write has found out the store's limits.</summary>
    public bool FitsOneRow(ReadOnlyMemory<byte> value) => value.Length <= _inlineBytes;

    /// <summary>The results of a commit that was refused.</summary>
    public static RecordWrite[] Refused(IEnumerable<RecordVersion> expected, Refusal refusal) => [.. expected.Select((version, place) =>
        place == refusal.Plan && refusal.Reason == Reason.Record
            ? new RecordWrite(Applied: false, new(refusal.Version, HasChunks: false))
            : new RecordWrite(Applied: false, version, refusal))];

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
            var version = new RecordVersion(row.Version, HasChunks: head.Chunks is not null)
            {
                IsFleeting = head is (null, null) && row.TimeLeft is not null,
            };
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

    /// <summary>Plans to write a record if it still has the expected version.</summary>
    /// <param name="stamp">Must differ from that of every other write.</param>
    /// <param name="useReserve">Whether a full store must take this write too.</param>
    public async ValueTask<RecordPlan> PlanWriteAsync(byte[] key, ReadOnlyMemory<byte> value, RecordVersion expected,
        long stamp, bool useReserve, CancellationToken token)
    {
        ChunkSet? chunks = FitsOneRow(value) ? null : await UploadIfLargeAsync(key, value, useReserve, token);
        byte[] head = chunks is null ? RecordHead.Inline(value.Span, stamp) : RecordHead.Chunked(chunks, stamp);
        return await PlanAsync(key, head, chunks, expected, useReserve, token);
    }

    /// <summary>Plans to remove a record's value if the record still has the expected version.</summary>
    /// <param name="delete">If false, an empty row stays, so that the record keeps a version.</param>
    /// <param name="rowLife">How long that empty row stays; null for ever.</param>
    public ValueTask<RecordPlan> PlanClearAsync(
        byte[] key, RecordVersion expected, bool delete, long stamp, CancellationToken token, TimeSpan? rowLife = null) =>
        PlanAsync(key, delete ? null : RecordHead.Cleared(stamp), chunks: null, expected, useReserve: true, token, rowLife);

    /// <summary>Plans a write and commits it.</summary>
    /// <param name="stamp">Null for a random one.</param>
    /// <param name="also">Further conditions and writes of the same commit.</param>
    public async Task<RecordWrite> WriteAsync(byte[] key, ReadOnlyMemory<byte> value, RecordVersion expected,
        CancellationToken token, long? stamp = null, bool useReserve = false, WritePlan? also = null)
    {
        RecordPlan record = await PlanWriteAsync(key, value, expected, stamp ?? Runtime.NextRandom(), useReserve, token);
        record.Plan.Add(also);
        return (await CommitAsync([record], token))[0];
    }

    /// <summary>Plans a clear and commits it.</summary>
    /// <param name="also">Further conditions and writes of the same commit.</param>
    public async Task<RecordWrite> ClearAsync(
        byte[] key, RecordVersion expected, bool delete, CancellationToken token, WritePlan? also = null)
    {
        RecordPlan record = await PlanClearAsync(key, expected, delete, Runtime.NextRandom(), token);
        record.Plan.Add(also);
        return (await CommitAsync([record], token))[0];
    }

    /// <summary>Applies all plans or none, and returns a result for each.</summary>
    /// <exception cref="OutcomeUnknownException">No answer came, and the rows do not show the outcome.</exception>
    public async Task<RecordWrite[]> CommitAsync(RecordPlan[] records, CancellationToken token)
    {
        WritePlan[] plans = Array.ConvertAll(records, record => record.Plan);
        for (bool isRepeat = false; ; isRepeat = true)
        {
            IReadOnlyList<long> versions;
            Refusal? refusal;
            try
            {
                (versions, refusal) = await WritePlan.CommitAsync(store, plans, token);
                // The conditions let only one attempt through, and the rows show whether an earlier one was it.
                if (refusal is not null && isRepeat && await FindOwnWritesAsync(records, token) is { } own) return own;
            }
            catch (KeyValueException failure) when (AwaitsOutcomes
                && (failure is OutcomeUnknownException || (isRepeat && failure is UnavailableException)))
            {
                if (isRepeat) await Runtime.DelayAsync(RetryPause, token);
                continue;
            }
            catch (OutcomeUnknownException)
            {
                if (await TryFindOwnWritesAsync(records, token) is not { } own) throw;
                return own;
            }
            return refusal is null ? Applied(records, versions) : await RefuseAsync(records, refusal, token);
        }
    }

    /// <summary>
    /// Gives a record a new version and keeps its value, so that no write that expects an earlier version can succeed.
    /// The row keeps its size and its chunks. A missing record becomes a cleared one.
    /// </summary>
    /// <param name="read">The record as it was read; null if it was missing.</param>
    /// <param name="stamp">Must be new. Otherwise an earlier writer that got no answer would take this row for its own
    /// write, and go on with the new version.</param>
    /// <returns>The record with its new version; null if it has changed since it was read.</returns>
    public async Task<StoredRecord?> FenceAsync(byte[] key, StoredRecord? read, long stamp, CancellationToken token)
    {
        byte[] head = read is null ? RecordHead.Cleared(stamp) : RecordHead.Restamp(read.Head.Value.Span, stamp);
        RecordVersion old = read?.Version ?? default;
        WritePlan fence = new WritePlan { UsesReserve = true }
            .RequireVersion(key, old.Number, Reason.Record).Put(key, head, Reason.Record);
        return await CommitAsync([new(key, head, Chunks: null, old, fence)], token)
            is [{ Applied: true, Version.Number: var version }]
            ? new StoredRecord(read?.Value, old with { Number = version }, new VersionedValue(head, version, null))
            : null;
    }

    /// <summary>
    /// Writes a record regardless of its version. The marker row of its chunks is kept, so the sweep removes the chunks
    /// if the record expires or is deleted like an ordinary row. Do not use both this method and
    /// <see cref="WriteAsync"/> on the same key.
    /// </summary>
    public async Task OverwriteAsync(
        byte[] key, ReadOnlyMemory<byte> value, TimeSpan? timeToLive, CancellationToken token)
    {
        long stamp = Runtime.NextRandom();
        if (await UploadIfLargeAsync(key, value, useReserve: false, token) is not { } chunks)
        {
            // Put would copy the row again.
            var row = new WriteOperation(key, RecordHead.Inline(value.Span, stamp)) { TimeToLive = timeToLive };
            await store.Transaction().Add(row).CommitAsync(token);
            return;
        }
        WritePlan plan = new WritePlan().Put(key, RecordHead.Chunked(chunks, stamp), Reason.Record, timeToLive);
        if (await _chunks.FindAsync(key, token) is { } replaced)
            ChunkStore.Delete(plan, replaced).Delete(replaced.MarkerKey, Reason.Chunks);
        if (await ChunkStore.EndLease(plan, chunks).CommitAsync(store, token) is not null)
            throw ChunkStore.Interrupted(key);
    }

    private async ValueTask<ChunkSet?> UploadIfLargeAsync(
        byte[] key, ReadOnlyMemory<byte> value, bool useReserve, CancellationToken token)
    {
        StoreLimits limits = await store.GetLimitsAsync(token) ?? DefaultLimits;
        if (value.Length <= (_inlineBytes = limits.MaxValueBytes - RecordHead.HeaderBytes)) return null;
        ChunkSet chunks = _chunks.Divide(value.Length, limits);
        limits.Check(key, RecordHead.Chunked(chunks, stamp: 0));
        await _chunks.UploadAsync(key, chunks, value, useReserve, token);
        return chunks;
    }

    private async ValueTask<RecordPlan> PlanAsync(
        byte[] key, byte[]? head, ChunkSet? chunks, RecordVersion expected, bool useReserve, CancellationToken token,
        TimeSpan? rowLife = null)
    {
        WritePlan plan = new WritePlan { UsesReserve = useReserve }.RequireVersion(key, expected.Number, Reason.Record);
        if (head is null) plan.Delete(key, Reason.Record);
        else plan.Put(key, head, Reason.Record, rowLife);
        // FindAsync may return the chunks of a newer version. They are not deleted, because the plan's version check
        // fails in that case.
        if (expected.HasChunks && await _chunks.FindAsync(key, token) is { } old) ChunkStore.Delete(plan, old);
        if (chunks is not null) ChunkStore.EndLease(plan, chunks).Delete(chunks.MarkerKey, Reason.Chunks);
        return new RecordPlan(key, head, chunks, expected, plan) { IsFleeting = rowLife is not null };
    }

    private static RecordWrite[] Applied(RecordPlan[] records, IReadOnlyList<long> versions)
    {
        var results = new RecordWrite[records.Length];
        for (int i = 0, first = 0; i < records.Length; first += records[i++].Plan.Writes.Count)
            results[i] = Applied(records[i], versions[first]);
        return results;
    }

    private static RecordWrite Applied(in RecordPlan record, long version) =>
        new(Applied: true, record.Head is null ? default : new(version, record.Chunks is not null) { IsFleeting = record.IsFleeting });

    private async Task<RecordWrite[]> RefuseAsync(RecordPlan[] records, Refusal refusal, CancellationToken token)
    {
        foreach (RecordPlan record in records)
            if (record.Chunks is { } chunks) await _chunks.DiscardAsync(chunks, isLeased: true, token);
        if (refusal.Reason == Reason.Chunks) throw ChunkStore.Interrupted(records[refusal.Plan].Key);
        return Refused(records.Select(record => record.Expected), refusal);
    }

    /// <summary>The results of a commit that got no answer; null unless every row is as that commit leaves it.</summary>
    private async Task<RecordWrite[]?> FindOwnWritesAsync(RecordPlan[] records, CancellationToken token)
    {
        var results = new RecordWrite[records.Length];
        for (int i = 0; i < records.Length; i++)
        {
            VersionedValue? row = await store.ReadAsync(records[i].Key, default, token);
            if (records[i].Head is { } head ? row?.Value.Span.SequenceEqual(head) != true : row is not null) return null;
            results[i] = Applied(records[i], row?.Version ?? 0);
        }
        return results;
    }

    /// <summary>As <see cref="FindOwnWritesAsync"/>, but also null if the rows cannot be read.</summary>
    public async Task<RecordWrite[]?> TryFindOwnWritesAsync(RecordPlan[] records, CancellationToken token)
    {
        try
        {
            return await FindOwnWritesAsync(records, token);
        }
        catch (UnavailableException)
        {
            // Do not rethrow. UnavailableException would tell the caller that nothing was changed, but the original
            // write may have been applied.
            return null;
        }
    }
}
