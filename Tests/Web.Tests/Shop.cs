using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Web.Tests;

/// <summary>Reads and writes the states and keys of a shop, a few of them much more often than the others.</summary>
internal sealed class Shop : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly IKeyValueStore _store;
    private readonly StateRows _states;
    private readonly Task _running;

    public Shop(IKeyValueStore store, int callers)
    {
        (_store, _states) = (store, new StateRows(store, "shop", () => Task.FromResult(true)));
        _running = Task.WhenAll(
            Enumerable.Range(0, callers).Select(seed => Task.Run(() => RunAsync(new Random(seed)))));
    }

    public static QueueRowKeys Queue => new StreamKeys("shop", "mail").Queue(0);

    /// <returns>The body of an action on the letter.</returns>
    public static async Task<string> AddDeadLetterAsync(IKeyValueStore store)
    {
        var layout = new StreamLayout("shop", "mail", Queues: 1);
        await store.PutAsync(layout.Keys.Layout, layout.Encode());
        var sent = new EventRow(new("mail", "ada"), DateTimeOffset.UnixEpoch, Context: [], Events: [[1]]);
        await store.PutAsync(ProviderKeys.Encode($"{Queue.DeadLetters}7"),
            new DeadLetterRow("mail/ada", "mailer/ada", DateTimeOffset.UnixEpoch, "It was refused.", sent.Encode()).Encode());
        return """{"service":"shop","provider":"mail","queue":0,"id":"7"}""";
    }

    /// <summary>Its service has no silo, so the call waits if it is sent again.</summary>
    /// <returns>The body of an action on the letter.</returns>
    public static async Task<string> AddDeadCallAsync(IKeyValueStore store)
    {
        var call = new StagedCall(new("account", "ada"), new("account", "bob"), new("IAccount.Deposit", [1]))
        {
            Incarnation = Guid.NewGuid(),
            Number = 7,
            StagedAt = DateTimeOffset.UnixEpoch,
        };
        await new ReceiptPlaces(store, CallKeys.PlaceOf).FindAsync(AddressOf("account", "ada").Kind);
        await store.PutAsync(ProviderKeys.Encode(new CallKeys("shop").DeadLetters + call.Id),
            new DeadCall(call, DateTimeOffset.UnixEpoch, new("Closed", "The account is closed.")).Encode());
        return $$"""{"service":"shop","id":"{{call.Id}}"}""";
    }

    /// <summary>Gives the account "ada" a ledger with the keys 1 to 60.</summary>
    public static async Task AddLedgerAsync(IKeyValueStore store)
    {
        var ledger = new HeldCollection(
            new RecordStore(store), new CollectionPlaces(store), new(AddressOf("account", "ada"), "ledger"));
        var changes = new EntryChanges();
        foreach (int number in Enumerable.Range(1, 60))
        {
            var entry = new EntryRow(KeyDetails: default, Encoding.UTF8.GetBytes($$"""{"Amount":{{number}}}"""));
            changes.Add(Grains.Interfaces.IndexValues.Encode(number), new EntryChange(entry.Encode()));
        }
        var plan = new WritePlan();
        await new EntryPlanner(ledger, (_, change) => new(change.Row!)).PlanAsync(plan, changes, mayGuess: false);
        Assert.Null(await plan.CommitAsync(store, default));
    }

    public static StateAddress AddressOf(string type, string key) => new(new("shop", "Default", type, "state"), key);

    public async Task WriteAsync(StateAddress state, string json) => await _states.ChangeAsync(state,
        (await _states.ReadAsync(state, default))?.Version ?? default,
        new StateChange(Encoding.UTF8.GetBytes(json), StateFacts.None), default);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync(Random random)
    {
        while (!_stop.IsCancellationRequested)
        {
            int number = (int)(Math.Pow(random.NextDouble(), 4) * 2000);
            try
            {
                await (random.Next(10) switch
                {
                    < 2 => WriteAsync(AddressOf("cart", $"user-{number}"), $$"""{"Items":{{number % 7}}}"""),
                    < 3 => WriteAsync(AddressOf("product", $"sku-{number / 10}"), $$"""{"Stock":{{number}}}"""),
                    < 4 => _store.PutAsync($"sessions/{random.Next(5000):0000}", "open"),
                    < 5 => _store.PutAsync($"Orders/{Environment.TickCount64 / 100}", "placed"),
                    _ => _store.GetAsync(AddressOf("product", $"sku-{number / 10}").RowKey),
                });
            }
            catch (OutcomeUnknownException)
            {
                // The test kills nodes, and does not look at these rows.
            }
        }
    }
}
