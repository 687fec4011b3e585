using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Orleans.Tests.Contract;

/// <summary>Calls <see cref="IKvGrain"/>.</summary>
/// <param name="missesOwnWrites">A deliberate bug: a transaction's scan shows only the stored rows.</param>
internal sealed class GrainWay(IKvGrain kv, bool missesOwnWrites = false) : IWay
{
    public Task PutAsync(byte[]? key, byte[]? value, byte family) => kv.Put(key!, value!, (KvFamily)family);

    public Task AppendAsync(byte[]? key, byte[]? suffix, byte family) => kv.Append(key!, suffix!, (KvFamily)family);

    public Task DeleteAsync(byte[]? key, byte family) => kv.Delete(key!, (KvFamily)family);

    public async Task<(bool, byte[]?)> CompareAndSetAsync(byte[]? key, byte[]? expected, byte[]? replacement)
    {
        KvCompareAndSetResult result = await kv.CompareAndSet(key!, expected, replacement);
        return (result.Applied, result.Current);
    }

    public Task BatchAsync(Item[] writes) =>
        kv.Batch([.. writes.Select(write => new KvWrite(write.Key, write.Value, (KvFamily)write.Family))]);

    public async Task<(bool, long)> PutIfVersionAsync(byte[] key, byte[] value, long version, TimeSpan? timeToLive)
    {
        KvWriteResult result = await kv.PutIfVersion(key, value, version, timeToLive);
        return (result.Applied, result.Version);
    }

    public Task<long> IncrementAsync(byte[] key, long by, TimeSpan? timeToLive) =>
        timeToLive is null ? kv.Increment(key, by) : kv.Increment(key, by, timeToLive);

    public async Task<Counter> IncrementWithinAsync(Item increment) => ToCounter(await kv.IncrementWithin(
        increment.Key, increment.Number, increment.Limits?.Min, increment.Limits?.Max, increment.TimeToLive))!;

    public Task<bool> RenewAsync(byte[] key, TimeSpan? timeToLive) => kv.Renew(key, timeToLive);

    public Task<byte[]?> GetAsync(byte[]? key, byte family, byte consistency) =>
        kv.Get(key!, (KvFamily)family, (KvConsistency)consistency);

    public async Task<Row?> ReadAsync(byte[]? key, byte family) =>
        await kv.Read(key!, (KvFamily)family) is { } row ? new Row([], row.Value, row.Version, row.TimeLeft) : null;

    public async Task<byte[]?[]> GetManyAsync(byte[][] keys) =>
        Array.ConvertAll(await kv.ReadMany(keys), row => row?.Value);

    public async Task<List<Row>> ScanAsync(Bounds range, int pageRows, bool isReverse, bool isKeysOnly)
    {
        List<Row> rows = [];
        for (KvScan? scan = new(range.Start, range.End, pageRows,
            isReverse) { KeysOnly = isKeysOnly }; scan is not null;)
        {
            KvPage page = await kv.Scan(scan);
            rows.AddRange(page.Rows.Select(ToRow));
            scan = page.Next;
        }
        return rows;
    }

    public Task<long> CountAsync(Bounds range, byte family) => kv.Count(new(range.Start, range.End), (KvFamily)family);

    public Task<long> DeleteRangeAsync(Bounds range, byte family) =>
        kv.DeleteRange(new(range.Start, range.End), (KvFamily)family);

    public async Task<string> StampAsync(Bounds range) =>
        (await kv.Scan(new KvScan(range.Start, range.End) { WithStamp = true })).Stamp!;

    public async Task<Outcome> CommitAsync(Item[] items, Action added)
    {
        var attempt = new Attempt(kv, new KvTransaction(), missesOwnWrites);
        foreach (Item item in items) attempt.Add(item);
        added();
        KvTransactionResult result = await kv.Commit(attempt.Transaction);
        return new Outcome(result.Conflict?.Condition, result.Versions, result.Counters,
            ToCounter(result.Conflict?.Counter));
    }

    public Task TransactAsync(byte[][] keys, Func<byte[]?[], IAttempt, Task> work, CancellationToken token) =>
        kv.Transact(keys, async (values, transaction) =>
        {
            await work(values, new Attempt(kv, transaction, missesOwnWrites));
            return true;
        }, token);

    private static Counter? ToCounter(KvCounterResult? result) =>
        result is null ? null : new Counter(result.Applied, result.Value, result.TimeLeft);

    private static Row ToRow(KvRow row) => new(row.Key, row.Value);

    private sealed record Attempt(IKvGrain Kv, KvTransaction Transaction, bool MissesOwnWrites) : IAttempt
    {
        public void Add(Item item)
        {
            var family = (KvFamily)item.Family;
            _ = item.Kind switch
            {
                ItemKind.RequireVersion => Transaction.RequireVersion(item.Key, item.Number, family),
                ItemKind.RequireValue => Transaction.RequireValue(item.Key, item.Value!, family),
                ItemKind.RequireUnchanged => Transaction.RequireUnchanged(item.Stamp!),
                ItemKind.Put => Transaction.Put(item.Key, item.Value!, item.TimeToLive, family),
                ItemKind.PutKeepingTimeToLive =>
                    Transaction.Put(item.Key, item.Value, item.TimeToLive, keepTimeToLive: true, family),
                ItemKind.Delete => Transaction.Delete(item.Key, family),
                ItemKind.Increment when item.Limits is var (min, max) =>
                    Transaction.IncrementWithin(item.Key, item.Number, min, max, item.TimeToLive, family),
                ItemKind.Increment => Transaction.Increment(item.Key, item.Number, item.TimeToLive, family),
                _ => Transaction.Renew(item.Key, item.TimeToLive, family),
            };
        }

        public async Task<List<Row>> ScanAsync(Bounds range)
        {
            var bounds = new KvRange([.. range.Start], [.. range.End]);
            KvRow[] rows = await Kv.Scan(new KvRange(range.Start, range.End), Transaction);
            return [.. (MissesOwnWrites ? (await Kv.Scan(bounds)).Rows : rows).Select(ToRow)];
        }
    }
}
