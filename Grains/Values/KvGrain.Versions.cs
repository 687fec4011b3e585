using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <content>Versions, transactions and watches.</content>
internal sealed partial class KvGrain
{
    private const int MaxReadKeys = 10_000;
    private const int MaxReadBytes = 16 << 20;

    /// <summary>Limits how many values a call reads after its result has become too large.</summary>
    private const int ReadsAtOnce = 128;

    public Task<KvVersionedValue?> Read(byte[] key, KvFamily family, KvConsistency consistency) =>
        OutsideTurnsAsync(async () =>
    {
        using CallMemory.Share share = Reserve(SizeOf(key));
        KvVersionedValue? row = await ReadRowAsync(key, family, consistency);
        CountResult(share, row?.Value.Length ?? 0);
        return row;
    });

    public Task<KvVersionedValue?[]> ReadMany(byte[][] keys, KvFamily family, KvConsistency consistency) =>
        OutsideTurnsAsync(async () =>
    {
        if (keys is null) throw new KeyValueArgumentException("BadArgument", "The list of keys is null.");
        if (keys.Length > MaxReadKeys)
            throw new KeyValueArgumentException("BatchTooLarge",
                $"There are {keys.Length} keys; one call reads at most {MaxReadKeys}.");
        var rows = new List<KvVersionedValue?>(keys.Length);
        long bytes = 0;
        using CallMemory.Share share = Reserve(keys.Sum(key => SizeOf(key)));
        foreach (byte[][] part in keys.Chunk(ReadsAtOnce)) rows.AddRange(await Task.WhenAll(part.Select(CountAsync)));
        return rows.ToArray();

        // Each value is counted as it arrives, so that none is kept beyond the limits.
        async Task<KvVersionedValue?> CountAsync(byte[] key)
        {
            if (await ReadRowAsync(key, family, consistency) is not { } row) return null;
            if (Interlocked.Add(ref bytes, row.Value.Length) > MaxReadBytes)
                throw new KeyValueArgumentException("BatchTooLarge",
                    $"The values have more than {MaxReadBytes} bytes; read fewer keys in one call.");
            CountResult(share, row.Value.Length);
            return row;
        }
    });

    public Task<KvTransactionResult> Commit(KvTransaction transaction) => GuardAsync(async () =>
    {
        if (transaction is null)
            throw new KeyValueArgumentException("BadArgument", "The transaction is null; nothing was changed.");
        using CallMemory.Share share = Reserve(transaction.Conditions.Sum(one => SizeOf(one.Key, one.Value))
            + transaction.Writes.Sum(one => SizeOf(one.Key, one.Value)));
        TransactionResult result = await Translate(transaction).CommitAsync();
        return new KvTransactionResult(result.Conflict is { } conflict
            ? new KvConflict(conflict.Condition, Payload.Of(conflict.Key), conflict.Version)
            : null, [.. result.Versions]);
    });

    public async Task<KvChangePage> GetChanges(KvWatch watch)
    {
        if (watch is null) throw new KvGrainException("BadArgument", "The watch is null; it must name a range.");
        string silo = watch.Silo is { } keeper && silos.Find(keeper) is not null ? keeper : nodes.SiloName;
        KvChangePage page = await GrainFactory.GetGrain<IWatchGrain>(silo).GetChanges(watch);
        return page with { Next = page.Next with { Silo = silo } };
    }

    private async Task<KvVersionedValue?> ReadRowAsync(byte[] key, KvFamily family, KvConsistency consistency) =>
        await store.Client.ReadAsync(key, new ReadOptions((ColumnFamily)family, (Consistency)consistency)) is { } row
            ? new KvVersionedValue(Payload.Of(row.Value), row.Version, row.TimeLeft)
            : null;

    private StoreTransaction Translate(KvTransaction given)
    {
        StoreTransaction transaction = store.Client.Transaction();
        foreach ((byte[] key, long? version, byte[]? value, KvFamily family) in given.Conditions)
        {
            if (version is null) transaction.RequireValue(key, value, (ColumnFamily)family);
            else transaction.RequireVersion(key, version.Value, (ColumnFamily)family);
        }
        foreach ((byte[] key, byte[]? value, TimeSpan? timeToLive, KvFamily family) in given.Writes)
        {
            if (value is null) transaction.Delete(key, (ColumnFamily)family);
            else transaction.Put(key, value, timeToLive, (ColumnFamily)family);
        }
        return transaction;
    }
}
