using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests.Contract;

/// <summary>Calls <see cref="IKeyValueStore"/>.</summary>
internal sealed class StoreWay(IKeyValueStore store) : IWay
{
    public Task PutAsync(byte[]? key, byte[]? value, byte family) => store.PutAsync(key, value, (ColumnFamily)family);

    public Task AppendAsync(byte[]? key, byte[]? suffix, byte family) =>
        store.AppendAsync(key, suffix, (ColumnFamily)family);

    public Task DeleteAsync(byte[]? key, byte family) => store.DeleteAsync(key, (ColumnFamily)family);

    public async Task<(bool, byte[]?)> CompareAndSetAsync(byte[]? key, byte[]? expected, byte[]? replacement)
    {
        CompareAndSetResult result = await store.CompareAndSetAsync(key, expected, replacement);
        return (result.Applied, result.Current?.ToArray());
    }

    public Task BatchAsync(Item[] writes) =>
        store.BatchAsync([.. writes.Select(
            write => new WriteOperation(write.Key, write.Value, (ColumnFamily)write.Family))]);

    public async Task<(bool, long)> PutIfVersionAsync(byte[] key, byte[] value, long version, TimeSpan? timeToLive)
    {
        WriteResult result = await store.PutAsync(key, value, ifVersion: version, timeToLive: timeToLive);
        return (result.Applied, result.Version);
    }

    public Task<long> IncrementAsync(byte[] key, long by, TimeSpan? timeToLive) =>
        timeToLive is null ? store.IncrementAsync(key, by) : store.IncrementAsync(key, by, timeToLive);

    public async Task<Counter> IncrementWithinAsync(Item increment) => ToCounter(await store.IncrementWithinAsync(
        increment.Key, increment.Number, increment.Limits?.Min, increment.Limits?.Max, increment.TimeToLive))!;

    public Task<bool> RenewAsync(byte[] key, TimeSpan? timeToLive) => store.RenewAsync(key, timeToLive);

    public async Task<byte[]?> GetAsync(byte[]? key, byte family, byte consistency) =>
        (await store.GetAsync(key, new ReadOptions((ColumnFamily)family, (Consistency)consistency)))?.ToArray();

    public async Task<Row?> ReadAsync(byte[]? key, byte family) =>
        await store.ReadAsync(key, new ReadOptions((ColumnFamily)family)) is { } row
            ? new Row([], row.Value.ToArray(), row.Version, row.TimeLeft)
            : null;

    public async Task<byte[]?[]> GetManyAsync(byte[][] keys) =>
        [.. (await store.GetManyAsync(keys.Select(key => (ReadOnlyMemory<byte>)key))).Select(
            value => value?.ToArray())];

    public async Task<List<Row>> ScanAsync(Bounds range, int pageRows, bool isReverse, bool isKeysOnly)
    {
        var whole = new KeyRange(range.Start.ToArray(), range.End.ToArray());
        var options = new ScanOptions(Limit: pageRows, Reverse: isReverse) { KeysOnly = isKeysOnly };
        List<Row> rows = [];
        for (string? cursor = null; await store.ScanAsync(whole, cursor, options).ToListAsync() is [.., var last] page;)
        {
            rows.AddRange(page.Select(ToRow));
            cursor = last.Cursor;
        }
        return rows;
    }

    public Task<long> CountAsync(Bounds range, byte family) =>
        store.CountAsync(ToRange(range), new((ColumnFamily)family));

    public Task<long> DeleteRangeAsync(Bounds range, byte family) =>
        store.DeleteRangeAsync(ToRange(range), (ColumnFamily)family);

    public async Task<string> StampAsync(Bounds range) => (await store.ScanWithStampAsync(ToRange(range))).Stamp;

    public async Task<Outcome> CommitAsync(Item[] items, Action added)
    {
        var attempt = new Attempt(store.Transaction());
        foreach (Item item in items)
        {
            if (item.Stamp is { } stamp) await attempt.Transaction.RequireUnchangedAsync(stamp);
            else attempt.Add(item);
        }
        added();
        TransactionResult result = await attempt.Transaction.CommitAsync();
        return new Outcome(result.Conflict?.Condition, [.. result.Versions], [.. result.Counters],
            ToCounter(result.Conflict?.Counter));
    }

    public Task TransactAsync(byte[][] keys, Func<byte[]?[], IAttempt, Task> work, CancellationToken token)
    {
        byte[][] own = Array.ConvertAll(keys, key => key.ToArray());
        return store.TransactAsync(async transaction =>
        {
            VersionedValue?[] rows = await Task.WhenAll(own.Select(key => transaction.ReadAsync(key, default, token)));
            await work(Array.ConvertAll(rows, row => row?.Value.ToArray()), new Attempt(transaction));
        }, token);
    }

    private static KeyRange ToRange(Bounds range) => new(range.Start, range.End);

    private static Counter? ToCounter(CounterResult? result) =>
        result is var (applied, value, timeLeft) ? new Counter(applied, value, timeLeft) : null;

    private static Row ToRow(KeyValueEntry row) => new(row.Key.ToArray(), row.Value.ToArray());

    private sealed record Attempt(StoreTransaction Transaction) : IAttempt
    {
        public void Add(Item item)
        {
            var family = (ColumnFamily)item.Family;
            _ = item.Kind switch
            {
                ItemKind.RequireVersion => Transaction.RequireVersion(item.Key, item.Number, family),
                ItemKind.RequireValue => Transaction.RequireValue(item.Key, item.Value, family),
                ItemKind.Put => Transaction.Put(item.Key, item.Value, item.TimeToLive, family),
                ItemKind.PutKeepingTimeToLive =>
                    Transaction.Put(item.Key, item.Value, item.TimeToLive, keepTimeToLive: true, family),
                ItemKind.Delete => Transaction.Delete(item.Key, family),
                ItemKind.Increment when item.Limits is var (min, max) =>
                    Transaction.IncrementWithin(item.Key, item.Number, min, max, item.TimeToLive, family),
                ItemKind.Increment => Transaction.Increment(item.Key, item.Number, item.TimeToLive, family),
                _ => Transaction.Renew(item.Key, item.TimeToLive, family),
            };
        }

        public async Task<List<Row>> ScanAsync(Bounds range) =>
            [.. (await Transaction.ScanAsync(ToRange(range))).Select(ToRow)];
    }
}
