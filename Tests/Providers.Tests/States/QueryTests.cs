using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

public enum TicketStatus
{
    Open, Paid,
}

[GenerateSerializer]
public sealed record Ticket(
    string Desk, int Due, TicketStatus Status = default, DateTime Placed = default, Guid Buyer = default);

[GenerateSerializer]
public sealed record Receipt(int Number);

public interface ITicketGrain : IGrainWithStringKey
{
    Task Write(Ticket ticket);
}

[GrainType("ticket")]
public sealed class TicketGrain([PersistentState("ticket", "tickets")] IPersistentState<Ticket> state)
    : Grain, ITicketGrain
{
    public Task Write(Ticket ticket)
    {
        state.State = ticket;
        return state.WriteStateAsync();
    }
}

public interface IReceiptGrain : IGrainWithStringKey;

public sealed class ReceiptGrain([PersistentState("receipt", "elsewhere")] IPersistentState<Receipt> state)
    : Grain, IReceiptGrain
{
    public Receipt Receipt => state.State;
}

/// <summary>One silo whose states are in a storage with a name.</summary>
public sealed class QueryCluster : IAsyncLifetime
{
    public InProcessTestCluster Cluster { get; } =
        SharedCluster.Build(1, silo => silo.AddOrleansRaftGrainStorage("tickets")
        .AddStateIndex<Ticket>("due", ticket => (ticket.Desk, ticket.Due))
        .AddStateIndex<Ticket>("facts", ticket => (ticket.Desk, ticket.Status, ticket.Placed, ticket.Buyer))
        .AddStateIndex<Receipt>("number", receipt => receipt.Number), _ => { });

    public Task InitializeAsync() => Cluster.DeployAsync();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

public sealed class QueryTests(QueryCluster fixture) : IClassFixture<QueryCluster>
{
    /// <summary>More than a page.</summary>
    private const int Many = 1100;

    private readonly string _desk = $"desk{Guid.NewGuid():N}";

    private IClusterClient Client => fixture.Cluster.Client;

    private IGrainStates States => Client.ServiceProvider.GetRequiredService<IGrainStates>();

    private IStateIndex<Ticket> Due => States.Index<Ticket>("due");

    [Fact]
    public async Task States_that_move_past_the_reader_come_once_and_new_ones_never_out_of_order()
    {
        List<StoredState<Ticket>> found = await QueryWhileAsync(async () =>
        {
            await SplitAtLastEntriesAsync();
            await WriteAsync(Many, due: -2);
        });
        Assert.Equal(Enumerable.Range(0, Many), found.Select(NumberOf));
        Assert.Empty(await Due.FindAllAsync(_desk, found[^1].Place).ToListAsync());
    }

    [Fact]
    public async Task States_that_move_past_the_reader_come_once_although_the_index_is_rebuilt()
    {
        List<StoredState<Ticket>> found = await QueryWhileAsync(async () =>
        {
            Assert.Equal("OK", await RunAsync("state rebuild due"));
            await UntilBuiltAsync();
        });
        Assert.Equal(Enumerable.Range(0, Many), found.Select(NumberOf));
    }

    [Fact]
    public async Task A_value_of_another_type_is_refused()
    {
        await WriteAsync(1, due: 5);
        Assert.Contains("Int32 as item 2", await RefusalAsync(Due.FindAllAsync((_desk, "5"))));
        Assert.Contains("String", await RefusalAsync(Due.RangeAsync(null, 7)));
        Assert.Contains("more items", await RefusalAsync(Due.FindAllAsync((_desk, 5, 1))));
        Assert.Contains("Open, Paid", await RefusalAsync(States.Index<Ticket>("facts").FindAllAsync((_desk, "Open"))));
        await Assert.ThrowsAsync<ArgumentException>(() => Due.FindAsync(Guid.Empty));
        Assert.Empty(await Due.FindAllAsync((_desk, -6.5)).ToListAsync());
        Assert.Empty(await Due.FindAllAsync((_desk, (int?)null)).ToListAsync());
    }

    [Fact]
    public async Task States_that_lie_elsewhere_do_not_look_like_no_states()
    {
        await WriteAsync(1, due: 5);
        Assert.Contains("'ticket' in the storage 'tickets'", (await Assert.ThrowsAsync<InvalidOperationException>(
            async () => await States.ListAsync<ITicketGrain, Ticket>("ticket").ToListAsync())).Message);
        await Assert.ThrowsAsync<InvalidOperationException>(
            async () => await States.ListAsync<ITicketGrain, Ticket>("Ticket", provider: "tickets").ToListAsync());
        Assert.True(await States.ListAsync<ITicketGrain, Ticket>("ticket", provider: "tickets").AnyAsync());
        Assert.Empty(await States.ListAsync<IUserGrain, User>("profile").ToListAsync());
        Assert.Contains("'elsewhere'", (await Assert.ThrowsAsync<InvalidOperationException>(
            () => States.Index<Receipt>("number").FindAsync(1))).Message);
    }

    [Fact]
    public async Task The_shell_queries_an_index_with_values_as_the_JSON_of_a_state_shows_them()
    {
        var buyer = Guid.NewGuid();
        await Grain(1)
            .Write(new(_desk, 1, TicketStatus.Paid, new DateTime(2026, 1, 4, 0, 0, 0, DateTimeKind.Utc), buyer));
        await WriteAsync(2, due: 2);
        await UntilBuiltAsync();
        string paid = $@"^key={_desk}-1 type=ticket state=ticket provider=tickets service=\S+\n\(1 rows\)$";
        Assert.Matches(paid,
            await RunAsync($"""state query facts --equals '["{_desk}","Paid","2026-01-04T00:00:00Z","{buyer}"]'"""));
        Assert.Matches(paid, await RunAsync(
            $"""state query facts --from '["{_desk}",1,"2026-01-01"]' --before '["{_desk}",1,"2026-02-01"]'"""));
        Assert.Matches(paid, await RunAsync($"state query due --equals {_desk} --limit 1"));
        Assert.EndsWith("(2 rows)", await RunAsync($"state query due --equals {_desk}"));
        Assert.Contains($"\"key\":\"{_desk}-2\"", await RunAsync($"state query due --equals {_desk} --json"));
        Assert.Contains("Open, Paid", await RunAsync($"""state query facts --equals '["{_desk}","Payed"]'"""));
        Assert.Contains("String", await RunAsync("state query due --equals 5"));
        Assert.Contains("BadArgument", await RunAsync("state query due --equals '[1,'"));
    }

    [Theory]
    [InlineData("tickets", "^Note: no state of this type is stored. The stored types are: ticket\n$")]
    [InlineData("ticket Ticket", "^Note: no such state is stored. The type has: type=ticket state=ticket provider=tickets ")]
    [InlineData("ticket --provider Default", "^Note: no such state is stored.")]
    public async Task An_empty_listing_names_the_stored_types_apart_from_its_output(string words, string note)
    {
        await WriteAsync(1, due: 5);
        using var log = new StringWriter { NewLine = "\n" };
        Assert.EndsWith("(1 rows)", await SharedCluster.RunAsync(Client.ServiceProvider, "state list ticket --limit 1", log));
        Assert.Equal("(0 rows)", await SharedCluster.RunAsync(Client.ServiceProvider, $"state list {words}", log));
        Assert.Matches(note, $"{log}");
    }

    private static async Task<string> RefusalAsync(IAsyncEnumerable<StoredState<Ticket>> query) =>
        (await Assert.ThrowsAsync<ArgumentException>(async () => await query.ToListAsync())).Message;

    /// <summary>After the first page, the first state moves to the end and the last one to the start.</summary>
    private async Task<List<StoredState<Ticket>>> QueryWhileAsync(Func<Task> also)
    {
        foreach (int[] some in Enumerable.Range(1, Many - 1).Chunk(100))
            await Task.WhenAll(some.Select(n => Grain(n).Write(new(_desk, n))));
        await WriteAsync(0, due: 0);
        List<StoredState<Ticket>> found = [];
        await foreach (StoredState<Ticket> state in Due.FindAllAsync(_desk))
        {
            found.Add(state);
            if (found.Count > 1) continue;
            await WriteAsync(0, due: Many);
            await WriteAsync(Many - 1, due: -1);
            await also();
        }
        return found;
    }

    private async Task SplitAtLastEntriesAsync()
    {
        IKeyValueStore store = Client.ServiceProvider.GetRequiredService<IKeyValueStore>().ForProviders();
        (string service, StoredIndex index) =
            await IndexCatalogRow.ListAsync(store, default).LastAsync(one => one.Index.Shape.Name == "due");
        byte[] key = [.. index.Entries(service), .. IndexValues.Encode((_desk, Many - 10))];
        await Client.ServiceProvider.GetRequiredService<IClusterAdministration>()
            .CompleteAsync(new SplitRequest(key), TimeProvider.System);
    }

    private int NumberOf(StoredState<Ticket> state) => int.Parse($"{state.Id.Key}"[(_desk.Length + 1)..], null);

    private ITicketGrain Grain(int number) => Client.GetGrain<ITicketGrain>($"{_desk}-{number}");

    private async Task WriteAsync(int number, int due)
    {
        await Grain(number).Write(new(_desk, due));
        await UntilBuiltAsync();
    }

    private Task UntilBuiltAsync() =>
        Wait.UntilAsync(async () => !(await RunAsync("state indexes")).Contains("building"));

    private Task<string> RunAsync(string line) => SharedCluster.RunAsync(Client.ServiceProvider, line);
}
