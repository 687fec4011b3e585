using System.Net;
using System.Net.Sockets;
using System.Text;
using Orleans.Raft.Common;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests how the seeds' group forms, and what it survives.</summary>
public sealed class SeedGroupTests : IAsyncLifetime
{
    private readonly TestSeeds _seeds = new();
    private readonly int[] _ports = ReservedPorts.Next(3);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _seeds.DisposeAsync();

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_majority_of_seeds_serves_even_at_new_addresses_and_a_minority_does_not()
    {
        SeedGroup[] seeds = await _seeds.StartAllAsync(_ports);
        KvClient store = _seeds.Connect(_ports);
        await store.PutAsync("key", "three");
        await seeds[0].DisposeAsync();
        await store.PutAsync("key", "two");
        await seeds[1].DisposeAsync();
        await RequireUnavailableAsync(seeds[2]);
        await seeds[2].DisposeAsync();

        // Seed a missed the last write, and restarts at the former address of seed c.
        int[] moved = [_ports[2], .. ReservedPorts.Next(2)];
        await Task.WhenAll(_seeds.StartAsync("a", moved[0], moved), _seeds.StartAsync("b", moved[1], moved));
        Assert.Equal("two", await _seeds.Connect(moved).GetTextAsync("key"));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_client_keeps_working_while_most_seeds_are_replaced()
    {
        SeedGroup[] seeds = await _seeds.StartAllAsync(_ports);
        SeedLinks links = _seeds.Link(_ports[0]);
        KvClient store = _seeds.Connect(links);
        await store.PutAsync("key", "kept");
        await HeldByAsync(links, 3);

        int port = ReservedPorts.Next();
        int[] list = [port, _ports[1], _ports[2]];
        await _seeds.StartAsync("d", port, list);
        await ReplaceAsync(seeds[0], "a");
        await HeldByAsync(links, 3);

        await ReplaceAsync(seeds[1], "b");
        SeedGroup emptied = await _seeds.StartAsync("b", _ports[1], list);
        await HeldByAsync(links, 3);
        Assert.Null(emptied.Founders);

        await seeds[2].DisposeAsync();
        Assert.Equal("kept", await store.GetTextAsync("key"));
        await RaftTestCluster.WaitAsync("only d and the new b are dialled", () => links.LearnedCount == 2);

        async Task ReplaceAsync(SeedGroup seed, string name)
        {
            await seed.DisposeAsync();
            Directory.Delete(_seeds.DirectoryOf(name), recursive: true);
            await RaftTestCluster.WaitAsync("it is missed",
                () => links.Contacts.All(c => SeedNames.SiloOf(c.Node) != name));
        }
    }

    [Fact]
    public async Task New_seeds_wait_for_a_seed_that_is_down_instead_of_forming_a_second_cluster()
    {
        SeedGroup first = await _seeds.StartAsync("a", _ports[0], _ports[0]);
        await _seeds.Connect(_ports[0]).PutAsync("key", "old");
        await first.DisposeAsync();
        SeedGroup[] late = [_seeds.Create("b", _ports[1], _ports), _seeds.Create("c", _ports[2], _ports)];
        Task starting = Task.WhenAll(late.Select(TestSeeds.StartAsync));
        await RaftTestCluster.WaitAsync("they meet", () => late.All(seed => seed.Links.Contacts.Count == 2));
        await RequireUnavailableAsync(late[0]);
        Assert.Empty(Directory.GetFiles(_seeds.DirectoryOf("b"), "*", SearchOption.AllDirectories));

        await _seeds.StartAsync("a", _ports[0], _ports);
        await starting;
        Assert.Equal("old", await _seeds.Connect(late[0].Links).GetTextAsync("key"));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_seed_of_another_cluster_is_refused()
    {
        await (await _seeds.StartAsync("b", _ports[1], _ports[1])).DisposeAsync();
        // Seed b has formed a cluster of its own. It restarts before seed a, and must not finish starting until it has
        // heard from seed a.
        await (await _seeds.StartAsync("a", _ports[0], _ports[0])).DisposeAsync();
        Task refused = RefusedAsync("formed separately", _seeds.Create("b", _ports[1], _ports[..2]));
        await _seeds.Connect(_ports[1]).GetTextAsync("key");
        await _seeds.StartAsync("a", _ports[0], _ports[0]);
        await refused;
        await RefusedAsync("ClusterId is 'test', not 'other'", _seeds.Create("c", _ports[2], _ports, "other"));
    }

    [Theory]
    [InlineData("GET / HTTP")]
    [InlineData("\u0001\u0001\0\0\0\0\0\0\0\u007f")] // A hello of 2 GiB.
    [InlineData("\u0001\u0001\0\0\0\0\u0002\0\0\0{}")] // A hello without content.
    [InlineData("\u0001\u0003\0\0\0\0\u0001\0\0\0\0")] // A request before the hello.
    public async Task A_seed_closes_a_connection_that_breaks_the_protocol_and_keeps_serving(string bytes)
    {
        await _seeds.StartAsync("a", _ports[0], _ports[0]);
        using var stranger = new TcpClient();
        await stranger.ConnectAsync(IPAddress.Loopback, _ports[0]);
        await stranger.GetStream().WriteAsync(Encoding.ASCII.GetBytes(bytes));
        Assert.Equal(0, await stranger.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(RaftTestCluster.Deadline));
        Assert.Null(await _seeds.Connect(_ports[0]).GetTextAsync("key"));
    }

    private async Task RequireUnavailableAsync(SeedGroup seed)
    {
        KvClient hasty = _seeds.Connect(seed.Links, new KvClientOptions { Timeout = TimeSpan.FromSeconds(0.3) });
        await Assert.ThrowsAsync<UnavailableException>(() => hasty.GetTextAsync("key"));
    }

    private static Task<TimeSpan> HeldByAsync(SeedLinks links, int count) =>
        RaftTestCluster.WaitAsync($"{count} seeds hold the table", () => links.Holders.Count == count);

    private static async Task RefusedAsync(string reason, SeedGroup seed)
    {
        Assert.Contains(reason,
            (await Assert.ThrowsAsync<FormationException>(() => TestSeeds.StartAsync(seed))).Message);
        await seed.DisposeAsync();
    }
}
