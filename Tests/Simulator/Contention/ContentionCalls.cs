using System.Text;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>The callers of a <see cref="ContentionRun"/>.</summary>
internal enum ContentionLoad
{
    /// <summary>The seed draws up to six callers of each kind.</summary>
    Mixed,

    /// <summary>64 callers increment a key of their own, and a shared one in another group.</summary>
    Increments,

    /// <summary>Transactions read single keys of a range, and one reads the whole range.</summary>
    RangeReads,

    /// <summary>Transactions read a range, and one caller keeps filling and deleting it.</summary>
    RangeDeletes,

    /// <summary>Callbacks read and write one key, and write another in a second group.</summary>
    Callbacks,

    /// <summary>16 callbacks each read and write one of 1,000 keys, which are drawn by Zipf's law.</summary>
    Zipfian,

    /// <summary>
    /// Callers sell from a counter with bounds, alone and together with another group, and refill it.
    /// </summary>
    Stock,
}

/// <param name="Call">Gets the caller's client and number.</param>
internal sealed record Caller(string Kind, Func<KvClient, int, Task> Call, int PauseMilliseconds = 0);

/// <summary>Calls that meet at a few keys. Each caller's own key lies in the first group, which decides.</summary>
internal sealed class ContentionCalls
{
    public const int Groups = 3;
    private const int Prices = 20, MaxStock = 10;

    private readonly KvClient _client;
    private readonly Random _random;
    private readonly string _own, _middle, _high;
    private long _increments, _stock;
    private string? _stockViolation;

    public ContentionCalls(KvClient client, StoreCluster cluster, Random random)
    {
        (_client, _random) = (client, random);
        string[] starts =
            [.. cluster.Nodes.Values.First().Ranges.Groups.Select(group => Encoding.UTF8.GetString(group.Start))];
        (_own, _middle, _high) = ("!own/", $"{starts[1]}/", $"{starts[2]}/");
        cluster.Run(() => FillAsync(client));
    }

    private string Total => $"{_middle}total";

    private string Stock => $"{_middle}stock";

    private string QueuePrefix => $"{_high}queue/";

    private KeyRange PriceRange => KeyRange.Prefix($"{_middle}price/");

    private Caller Incrementer => new("increments", async (store, n) =>
    {
        await store.Transaction().Increment(_own + n, -1).Increment(Total).CommitAsync();
        _increments++;
    });

    private Caller KeyReader => new("key reads", (store, n) =>
        store.TransactAsync(async t => t.Put($"{_own}cart/{n}", (await t.ReadAsync(Price(n)))?.Text ?? "")));

    private Caller RangeReader => new("range reads", (store, n) => ReadOnceAsync(store, n, PriceRange));

    private Caller RangeDeleter => new("range deletes", async (store, _) =>
    {
        await FillAsync(store);
        await store.DeleteRangeAsync(PriceRange);
    }, PauseMilliseconds: 100);

    public IEnumerable<Caller> CallersOf(ContentionLoad load) => load switch
    {
        ContentionLoad.Increments => Enumerable.Repeat(Incrementer, 64),
        ContentionLoad.RangeReads => [.. Enumerable.Repeat(KeyReader, 16), RangeReader],
        ContentionLoad.RangeDeletes => [.. Enumerable.Repeat(RangeReader, 16), RangeDeleter],
        ContentionLoad.Callbacks => Enumerable.Repeat(new Caller("callbacks", AddByCallbackAsync), 8),
        ContentionLoad.Zipfian => Enumerable.Repeat(new Caller("zipfian callbacks", AddToZipfianKeyAsync), 16),
        ContentionLoad.Stock =>
        [
            .. Enumerable.Repeat(new Caller("sales", (store, _) => ChangeStockAsync(store.Transaction(), -2), 5), 4),
            .. Enumerable.Repeat(new Caller("sales with an order",
                (store, n) => ChangeStockAsync(store.Transaction().Put(_own + n, "0"), -1), 5), 4),
            .. Enumerable.Repeat(new Caller("refills", (store, _) => ChangeStockAsync(store.Transaction(), 3), 5), 3),
        ],
        _ => [.. AllKinds().SelectMany(kind => Enumerable.Repeat(kind, _random.Next(7)))],
    };

    public async Task<string?> FindLostIncrementAsync() => await _client.IncrementAsync(Total, 0) is var total
        && total == _increments ? null : $"the total is {total} after {_increments} increments";

    public async Task<string?> FindWrongStockAsync() => _stockViolation
        ?? (await _client.IncrementAsync(Stock, 0) is var stock && stock == _stock
            ? null
            : $"the stock is {stock}, but the applied increments add up to {_stock}");

    private Caller[] AllKinds() =>
    [
        Incrementer, KeyReader, RangeReader, RangeDeleter,
        new("gets", (store, _) => store.GetAsync(Total), PauseMilliseconds: 5),
        new("scans", (store, _) => store.CountAsync(KeyRange.Prefix(_middle)), PauseMilliseconds: 20),
        new("puts", (store, n) => store.PutAsync(Price(_random.Next(Prices)), $"{n}"), PauseMilliseconds: 50),
        new("lone increments", async (store, _) =>
        {
            await store.IncrementAsync(Total);
            _increments++;
        }, PauseMilliseconds: 5),
        new("commits in three groups", async (store, n) =>
        {
            await store.Transaction().Put(_own + n, "0").Increment(Total).Increment($"{_high}total")
                .Put(Price(_random.Next(Prices)), "2").CommitAsync();
            _increments++;
        }, PauseMilliseconds: 20),
        new("appends", (store, _) => new StoreQueue(store, QueuePrefix).EnqueueAsync(new byte[1]),
            PauseMilliseconds: 50),
        new("queue reads", (store, n) => ReadOnceAsync(store, n, new StoreQueue(store, QueuePrefix).Range)),
        new("trims", (store, _) => new StoreQueue(store, QueuePrefix).TrimAsync(long.MaxValue), PauseMilliseconds: 200),
    ];

    private string Price(int number) => $"{_middle}price/{number % Prices:d2}";

    private Task FillAsync(KvClient store) =>
        Tasks.AwaitAllAsync(Enumerable.Range(0, Prices).Select(number => store.PutAsync(Price(number), "1")));

    /// <summary>Commits once. A conflict is a result, and the line does not promise that a callback wins.</summary>
    private async Task ReadOnceAsync(KvClient store, int number, KeyRange range)
    {
        StoreTransaction transaction = store.Transaction();
        int count = (await transaction.ScanAsync(range, new ScanOptions(Limit: 100))).Count;
        await transaction.Put($"{_own}count/{number}", $"{count}").CommitAsync();
    }

    private Task<StoreTransaction> AddToZipfianKeyAsync(KvClient store, int number)
    {
        // A rank whose logarithm is uniform is drawn about in proportion to its inverse.
        int rank = (int)Math.Pow(1001, _random.NextDouble());
        string key = $"{(rank % 2 == 0 ? _middle : _high)}zipf/{rank}";
        return store.TransactAsync(async t =>
            t.Put(key, $"{long.Parse((await t.ReadAsync(key))?.Text ?? "0", null) + 1}"));
    }

    private async Task ChangeStockAsync(StoreTransaction transaction, int by)
    {
        CounterResult result = (await transaction.IncrementWithin(Stock, by, 0, MaxStock).CommitAsync()).ToCounter();
        if (result.Applied) _stock += by;
        if (result.Value is < 0 or > MaxStock) _stockViolation ??= $"the stock has left its bounds: {result.Value}";
        else if (!result.Applied && result.Value + by is >= 0 and <= MaxStock)
            _stockViolation ??= $"a stock of {result.Value} has refused {by}, which is within its bounds";
    }

    private async Task AddByCallbackAsync(KvClient store, int number)
    {
        await store.TransactAsync(async t =>
            t.Put(_own + number, "0").Put(Total, $"{long.Parse((await t.ReadAsync(Total))?.Text ?? "0", null) + 1}"));
        _increments++;
    }
}
