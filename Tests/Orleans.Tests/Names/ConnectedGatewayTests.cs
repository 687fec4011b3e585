using System.Net;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Raft.Common;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which gateways a client's calls may take.</summary>
public sealed class ConnectedGatewayTests
{
    private readonly Gateways _gateways = new();
    private readonly VirtualTime _time = new();
    private readonly ConnectedGateways _list;

    public ConnectedGatewayTests() => _list = new ConnectedGateways(_gateways, _gateways, _time);

    [Fact]
    public async Task Without_any_connection_Orleans_gets_all_gateways_and_tries_them_itself()
    {
        Assert.Equal("1 2 3", await RefreshAsync());
        Assert.Empty(_gateways.Attempts);
    }

    [Fact]
    public async Task A_host_that_is_switched_off_is_left_out_and_is_used_as_soon_as_it_is_back()
    {
        (_gateways.Open[1], _gateways.Open[2]) = (new(), new());
        Assert.Equal("1 2", await RefreshAsync());
        Assert.Equal("1 2", await RefreshAsync());
        TaskCompletionSource attempt = Assert.Single(_gateways.Attempts);

        _gateways.Open[3] = new();
        attempt.SetResult();
        Assert.Equal("1 2 3", await RefreshAsync());
    }

    [Fact]
    public async Task A_gateway_comes_back_although_the_list_cannot_be_read()
    {
        _gateways.Open[1] = new();
        Assert.Equal("1", await RefreshAsync());
        _gateways.IsListDown = true;
        await Assert.ThrowsAsync<IOException>(RefreshAsync);

        _gateways.Open[2] = new();
        Assert.Equal("1 2", await RefreshAsync());
    }

    [Fact]
    public async Task A_silo_that_stops_is_avoided_for_as_long_as_by_plain_Orleans_but_its_next_run_is_not()
    {
        foreach (int port in (int[])[1, 2, 3]) _gateways.Open[port] = new();
        await RefreshAsync();
        await RefreshAsync();
        Assert.Equal(new GatewayOptions().GatewayListRefreshPeriod, _list.MaxStaleness);

        _gateways.Open[2] = new();
        await RefreshAsync();
        Assert.Equal(TimeSpan.Zero, _list.MaxStaleness);
    }

    [Fact]
    public async Task A_silo_that_stops_is_not_listed_while_Orleans_forgets_what_it_held_against_another()
    {
        foreach (int port in (int[])[1, 2, 3]) _gateways.Open[port] = new();
        await RefreshAsync();
        _gateways.Avoided.UnionWith([2, 3]);

        _gateways.Open[2] = new();
        Assert.Equal("1 2", await RefreshAsync());
        Assert.Equal(TimeSpan.Zero, _list.MaxStaleness);
        Assert.Equal("1 2 3", await RefreshAsync());
        Assert.NotEqual(TimeSpan.Zero, _list.MaxStaleness);
    }

    [Fact]
    public async Task A_gateway_that_stays_down_is_tried_less_often()
    {
        (_gateways.Open[1], _gateways.Open[2], _gateways.Refuses) = (new(), new(), true);
        const int Refreshes = ConnectedGateways.QuickAttempts + (3 * ConnectedGateways.SlowRefreshes);
        for (int refresh = 0; refresh < Refreshes; refresh++) Assert.Equal("1 2", await RefreshAsync());
        Assert.Equal(ConnectedGateways.QuickAttempts + 3, _gateways.Attempts.Count);
    }

    [Fact]
    public async Task A_real_client_keeps_its_own_period_and_connects_to_a_gateway_that_appears_without_any_call()
    {
        await using var silos = new ApplicationSilos();
        (int seed, int first, int second) = (ReservedPorts.Next(), ReservedPorts.Next(), ReservedPorts.Next());
        await silos.StartAsync("a",
            options => (options.Name, options.SeedPort, options.GatewayPort) = ("a", seed, first));
        var period = TimeSpan.FromMilliseconds(100);
        var observer = new GatewayCount();
        IHost client = await silos.StartAsync(new HostBuilder().UseOrleansClient(builder => builder
            .Configure<GatewayOptions>(gateways => gateways.GatewayListRefreshPeriod = period)
            .Configure<ClusterOptions>(cluster => cluster.ClusterId = "orleans-raft")
            .AddGatewayCountChangedHandler((_, change) => observer.Count = change.NumberOfConnectedGateways)
            .AddKvGrainFailover()
            .UseStaticClustering(
                new IPEndPoint(IPAddress.Loopback, first), new IPEndPoint(IPAddress.Loopback, second))));
        Assert.Equal(period, client.Services.GetOptions<GatewayOptions>().GatewayListRefreshPeriod);
        Assert.Equal(first, Assert.Single(await client.Get<ConnectedGateways>().GetGateways()).Port);

        await silos.StartAsync("b", options =>
            (options.Seeds, options.GatewayPort, options.StoresData) = (ReservedPorts.AsSeeds(seed), second, false));
        await RaftTestCluster.WaitAsync("Orleans' own refreshes have connected", () => observer.Count == 2);
    }

    private async Task<string> RefreshAsync()
    {
        Task<IList<Uri>> refresh = _list.GetGateways();
        _time.Advance(ConnectedGateways.ConnectWait);
        return string.Join(' ', (await refresh).Select(uri => uri.Port));
    }

    private sealed class GatewayCount
    {
        public volatile int Count;
    }

    /// <summary>Three gateways, which differ in their ports.</summary>
    private sealed class Gateways : IGatewayListProvider, IGatewayConnections
    {
        public Dictionary<int, object> Open { get; } = [];

        public List<TaskCompletionSource> Attempts { get; } = [];

        public HashSet<int> Avoided { get; } = [];

        public bool Refuses { get; set; }

        public bool IsListDown { get; set; }

        public TimeSpan MaxStaleness => TimeSpan.FromSeconds(2);

        public bool IsUpdatable => true;

        public Task InitializeGatewayListProvider() => Task.CompletedTask;

        public Task<IList<Uri>> GetGateways() => IsListDown
            ? throw new IOException("The database is down.")
            : Task.FromResult<IList<Uri>>(
                [.. Enumerable.Range(1, 3).Select(port => new IPEndPoint(IPAddress.Loopback, port).ToGatewayUri())]);

        public object? Find(SiloAddress gateway) => Open.GetValueOrDefault(gateway.Endpoint.Port);

        public bool IsAvoided(SiloAddress gateway) => Avoided.Contains(gateway.Endpoint.Port);

        public Task OpenAsync(SiloAddress gateway)
        {
            Attempts.Add(new TaskCompletionSource());
            if (Refuses) Attempts[^1].SetException(new IOException("refused"));
            return Attempts[^1].Task;
        }
    }
}
