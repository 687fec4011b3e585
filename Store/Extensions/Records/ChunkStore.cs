using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Writes, reads and removes the chunks of large values.</summary>
/// <remarks>
/// Invariant: no chunk is leaked. Either it has a marker row, through which the sweep finds it, or it belongs to a
/// record whose next write deletes it. An upload writes its marker and lease rows first. Every later step requires the
/// lease to exist, so a delayed write cannot succeed after the sweep has removed the chunks.
/// </remarks>
internal sealed class ChunkStore(IKeyValueStore store, ProviderRuntime? runtime = null)
{
    // Small enough that a chunk does not hold up the other writes of its group for long.
    private const int MaxChunkBytes = 512 << 10;

    // An upper bound on the bytes that deleting one chunk adds to a transaction.
    private const int DeletionBytes = 80;

    private static readonly TimeSpan LeaseTime = TimeSpan.FromMinutes(1);
    private static readonly ReadOnlyMemory<byte> Leased = "1"u8.ToArray();
    private static readonly ReadOnlyMemory<byte> Kept = "kept"u8.ToArray();

    private readonly ProviderRuntime _runtime = runtime ?? ProviderRuntime.System;

    /// <summary>
    /// Divides a value into chunks. Refuses a value that needs more chunks than one transaction can delete.
    /// </summary>
    public ChunkSet Divide(int valueBytes, StoreLimits limits)
    {
        int chunkBytes = Math.Min(limits.MaxValueBytes, MaxChunkBytes);
        long room = limits.MaxBatchBytes - limits.MaxValueBytes - limits.MaxKeyBytes;
        long mostBytes = room / DeletionBytes * chunkBytes;
        return valueBytes <= mostBytes
            ? new ChunkSet(_runtime.NewId(), valueBytes, chunkBytes)
            : throw new KeyValueArgumentException("ValueTooLarge",
                $"The value has {valueBytes} bytes; the limits of this store allow at most {mostBytes}.");
    }

    /// <summary>Makes a plan the last step of an upload.</summary>
    public static WritePlan EndLease(WritePlan plan, ChunkSet chunks) =>
        plan.RequireValue(chunks.LeaseKey, Leased, Reason.Chunks).Delete(chunks.LeaseKey, Reason.Chunks);

    public static WritePlan Delete(WritePlan plan, ChunkSet chunks)
    {
        for (int i = 0; i < chunks.Count; i++) plan.Delete(chunks.KeyOf(i), Reason.Chunks);
        return plan;
    }

    /// <summary>Keeps the chunks of a replaced value for a time, after which the sweep removes them.</summary>
    public static WritePlan Keep(WritePlan plan, byte[] owner, ChunkSet chunks, TimeSpan time) => plan
        .Put(chunks.MarkerKey, MarkerOf(owner, chunks), Reason.Chunks).Put(chunks.LeaseKey, Kept, Reason.Chunks, time + LeaseTime);

    /// <summary>Deletes chunks with their lease and their marker.</summary>
    public static WritePlan DeleteAll(WritePlan plan, ChunkSet chunks) =>
        Delete(plan, chunks).Delete(chunks.LeaseKey, Reason.Chunks).Delete(chunks.MarkerKey, Reason.Chunks);

    public static UnavailableException Interrupted(byte[] owner) => new(
        $"Writing the large value of '{ProviderKeys.Describe(owner)}' took too long; nothing was changed. Try again.");

    /// <summary>Writes the chunks of a record. Readers do not see them yet.</summary>
    public async Task UploadAsync(
        byte[] owner, ChunkSet chunks, ReadOnlyMemory<byte> value, bool useReserve, CancellationToken token)
    {
        byte[] marker = MarkerOf(owner, chunks), lease = chunks.LeaseKey;
        try
        {
            await Begin(useReserve).Put(chunks.MarkerKey, marker).Put(lease, Leased, LeaseTime).CommitAsync(token);
            for (int i = 0; i < chunks.Count; i++)
            {
                TransactionResult result = await Begin(useReserve).RequireValue(lease, Leased)
                    .Put(lease, Leased, LeaseTime).Put(chunks.KeyOf(i), value[chunks.RangeOf(i)]).CommitAsync(token);
                if (!result.Committed) throw Interrupted(owner);
            }
        }
        catch (OutcomeUnknownException)
        {
            // The record is unchanged, whether or not this step was applied.
            throw Interrupted(owner);
        }
    }

    /// <summary>Reads a value; null if one of its chunks is missing or has the wrong size.</summary>
    public async Task<byte[]?> ReadAsync(ChunkSet chunks, CancellationToken token)
    {
        byte[] value = new byte[chunks.ValueBytes];
        for (int i = 0; i < chunks.Count; i++)
        {
            Memory<byte> place = value.AsMemory(chunks.RangeOf(i));
            if (await store.GetAsync(chunks.KeyOf(i), default, token) is not { } chunk) return null;
            if (chunk.Length != place.Length) return null;
            chunk.CopyTo(place);
        }
        return value;
    }

    /// <summary>The chunks that a record uses now; null if it has none.</summary>
    public async Task<ChunkSet?> FindAsync(byte[] owner, CancellationToken token) =>
        await store.GetAsync(owner, default, token) is { } row ? RecordHead.Decode(owner, row).Chunks : null;

    /// <summary>Removes chunks that their first record does not use now and cannot use later.</summary>
    /// <remarks>Without a marker they stay: a write has taken them, and its row may have moved to another key.</remarks>
    /// <param name="isLeased">Whether the caller has uploaded them, so that their lease is its own.</param>
    public async Task DiscardAsync(ChunkSet chunks, bool isLeased, CancellationToken token)
    {
        try
        {
            WritePlan discard = DeleteAll(new WritePlan(), chunks);
            // A history may have begun to keep them since the sweep has looked.
            if (!isLeased) discard.RequireAbsent(chunks.LeaseKey, Reason.Chunks);
            if (!_runtime.Faults.Has(FaultPoint.SweepIgnoresMarker))
            {
                if (await store.ReadAsync(chunks.MarkerKey, default, token) is not { } marker) return;
                discard.RequireVersion(chunks.MarkerKey, marker.Version, Reason.Chunks);
            }
            await discard.CommitAsync(store, token);
        }
        catch (KeyValueException failure) when (failure.IsStoreOutage())
        {
            // If the chunks are still there, so is their marker, and the next sweep removes them.
        }
    }

    /// <summary>Removes the chunks of abandoned uploads, of records that expired or were overwritten, and of old versions.</summary>
    public async Task SweepAsync(CancellationToken token)
    {
        // Scan with stale reads, which do not wake an idle group. This is safe because DiscardIfUnusedAsync checks each
        // marker with two linearizable reads before it deletes anything.
        var stale = new ScanOptions(Consistency: Consistency.Stale);
        InvalidDataException? unreadable = null;
        await foreach (KeyValueEntry marker in store.ScanAsync(KeyRange.Prefix(ChunkSet.MarkerPrefix), stale, token))
        {
            try
            {
                await DiscardIfUnusedAsync(marker, token);
            }
            catch (InvalidDataException failure)
            {
                unreadable ??= failure;
            }
        }
        // Thrown last, so that one bad row does not stop the removal of the other chunks.
        if (unreadable is not null) throw unreadable;
    }

    private static byte[] MarkerOf(byte[] owner, ChunkSet chunks) => RowFormat.Write(writer =>
    {
        writer.WriteBlob(owner);
        chunks.Write(writer);
    });

    private StoreTransaction Begin(bool useReserve) =>
        useReserve ? store.Transaction().UseReserve() : store.Transaction();

    private async Task DiscardIfUnusedAsync(KeyValueEntry marker, CancellationToken token)
    {
        (byte[] owner, ChunkSet chunks) =
            RowFormat.Read(marker.Key, marker.Value, reader => (reader.ReadBlob(), ChunkSet.Read(reader)));
        // The order matters: once the lease is gone, no record can begin to use the chunks.
        if (await store.GetAsync(chunks.LeaseKey, default, token) is not null) return;
        if (await FindAsync(owner, token) != chunks) await DiscardAsync(chunks, isLeased: false, token);
    }
}
