using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Starts silos like a platform that waits for each silo before starting the next.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class OrderedStartTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();
    private readonly int[] _seeds = [Processes.Ports.FreePort(), Processes.Ports.FreePort(), Processes.Ports.FreePort()];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    /// <param name="seeds">
    /// With a single seed, the store rather than the seeds' group has to wait for the other silos.
    /// </param>
    [Theory, Trait(Tier.Name, Tier.Thorough)]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_cluster_forms_and_restarts_in_order_and_a_single_restart_waits_for_missed_writes(int seeds)
    {
        IHost[] hosts = await StartInOrderAsync(_seeds[..seeds]);
        await hosts[0].Get<IKeyValueStore>().PutAsync("key", "kept");
        await Task.WhenAll(hosts.Select(host => _silos.StopAsync(host, isOrderly: false)));
        hosts = await StartInOrderAsync(_seeds[..seeds]);
        IHost client = await _silos.ConnectAsync(_seeds[..seeds]);
        Assert.Equal("kept", await client.Get<IKeyValueStore>().GetTextAsync("key"));
        Assert.Equal("OK\n", await WaitAsync(client, "--without", "c", "--timeout", "120"));
        Assert.Contains((await client.Get<IClusterAdministration>().GetStatusAsync()).Members,
            group => group.Descriptor.Group == GroupId.Meta);

        await _silos.StopAsync(hosts[2]);
        Assert.StartsWith("ERR NotWhole: ", await WaitAsync(client, "--timeout", "0"));
        await _silos.StopAsync(client);
        for (int i = 0; i < 8; i++) await hosts[0].Get<IKeyValueStore>().PutAsync($"{i}", new string('x', 500_000));
        await RaftTestCluster.WaitAsync("a and b have caught up", async () =>
            await hosts[0].Get<OrleansRaftHealth>().WhyNotCaughtUpAsync() is null
            && await hosts[1].Get<OrleansRaftHealth>().WhyNotCaughtUpAsync() is null);
        LogIndex missed = AppliedBy(hosts[0].Services);
        (IServiceProvider services, Task<IHost> started) = await StartUntilNextAsync(2, _seeds[..seeds]);
        Assert.True(AppliedBy(services) >= missed);
        await started;
    }

    [Fact]
    public async Task A_seed_that_listens_but_cannot_be_talked_to_does_not_count_as_absent()
    {
        await using var seeds = new TestSeeds();
        using var other = new TcpListener(IPAddress.Loopback, _seeds[1]);
        using var stop = new CancellationTokenSource();
        other.Start();
        SeedGroup seed = seeds.Create("a", _seeds[0], _seeds);
        Task starting = seed.StartAsync(stop.Token);
        (await other.AcceptSocketAsync()).Dispose();
        await Task.WhenAll(seed.Links.Listed.Select(link => link.Tried));
        Assert.False(seed.NeedsAbsentSeeds);
        other.Stop();
        await RaftTestCluster.WaitAsync("it is absent", () => seed.NeedsAbsentSeeds);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
    }

    private static LogIndex AppliedBy(IServiceProvider silo) =>
        silo.GetRequiredService<SiloNodes>().FormedStore!.Find(new GroupId(1))!.Status.Applied;

    private static async Task<string> WaitAsync(IHost client, params string[] options)
    {
        using var output = new MemoryStream();
        await new ShellSession(client.Get<IKeyValueStore>(), client.Get<IClusterAdministration>(), null, null, new())
            .ExecuteAsync(["wait", .. options], output);
        return Encoding.UTF8.GetString(output.ToArray());
    }

    private async Task<IHost[]> StartInOrderAsync(int[] seeds)
    {
        (IServiceProvider services, Task<IHost> first) = await StartUntilNextAsync(0, seeds);
        Assert.NotNull(await services.GetRequiredService<OrleansRaftHealth>().WhyNotCaughtUpAsync());
        return await Task.WhenAll(first, (await StartUntilNextAsync(1, seeds)).Started,
            (await StartUntilNextAsync(2, seeds)).Started);
    }

    private async Task<(IServiceProvider Services, Task<IHost> Started)> StartUntilNextAsync(int silo, int[] seeds)
    {
        string name = $"{(char)('a' + silo)}";
        IServiceProvider? services = null;
        Task<IHost> started = _silos.StartAsync(name, options =>
        {
            (options.Name, options.Nodes) = (name, "a,b,c");
            (options.Seeds, options.SeedPort) = (ReservedPorts.AsSeeds(seeds), seeds.ElementAtOrDefault(silo));
        }, builder => builder.UseOrleansRaft().Services.AddOptions<HostOptions>()
            .Configure<IServiceProvider>((_, built) => services = built));
        await RaftTestCluster.WaitAsync($"{name} lets the next silo start", async () =>
        {
            if (started.IsFaulted) await started;
            return await services!.GetRequiredService<OrleansRaftHealth>().WhyNotNextAsync() is null;
        });
        return (services!, started);
    }
}
