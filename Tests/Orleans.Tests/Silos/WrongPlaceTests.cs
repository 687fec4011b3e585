using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests what the programs say if they are given the wrong port or the wrong cluster.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class WrongPlaceTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();
    private readonly int _seed = ReservedPorts.Next(), _siloPort = ReservedPorts.Next();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task The_tool_says_what_is_wrong_with_a_port_long_before_its_time_is_up()
    {
        int gateway = ReservedPorts.Next();
        await _silos.StartAsync("a",
            options => (options.SeedPort, options.SiloPort, options.GatewayPort) = (_seed, _siloPort, gateway));
        await using var tunnel = new ForwardedPort("127.0.0.1:0", gateway);
        await Task.WhenAll(
            ExpectAsync($"127.0.0.1:{_seed}", $"ERR Start: 127.0.0.1:{_seed} is a seed's port"),
            ExpectAsync($"127.0.0.1:{_siloPort}", "not to its silo port"),
            ExpectAsync(tunnel.Entrance, $"Waiting: connections at {tunnel.Entrance} are accepted, but no gateway"));
    }

    [Fact]
    public async Task A_seeds_port_that_is_in_use_is_reported_like_the_other_ports()
    {
        using var other = new TcpListener(IPAddress.Loopback, _seed);
        other.Start();
        (int code, _, string errors) = await ProgramProcess.RunAsync("Silo",
            Silo("--name", "a", "--nodes", "a", "--data", _silos.DirectoryOf("a")));
        Assert.Equal(2, code);
        Assert.Contains($"ERR PortInUse: OrleansRaft:SeedPort is '{_seed}', but another process already listens on "
            + $"127.0.0.1:{_seed}.", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_Silo_program_is_refused_by_an_application_with_reminders()
    {
        await _silos.StartAsync("a", options => options.SeedPort = _seed,
            silo => silo.UseOrleansRaftClustering().UseOrleansRaftReminders());
        (int code, _, string errors) = await ProgramProcess.RunAsync("Silo", Silo("--stores-data", "false"));
        Assert.Equal(2, code);
        Assert.Contains(
            "is an application's, which spreads its reminders over all silos", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_application_may_join_the_Silo_program_only_without_reminders()
    {
        using ProgramProcess program =
            ProgramProcess.Start("Silo", Silo("--name", "a", "--nodes", "a", "--data", _silos.DirectoryOf("a")));
        Assert.Equal("ready a", await program.ReadLineAsync());
        await _silos.StopAsync(await JoinAsync("b", silo => silo.AddOrleansRaftStore()));
        OrleansConfigurationException refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => JoinAsync("c", silo => silo.UseOrleansRaftReminders()));
        Assert.Contains("is the Silo program", refusal.Message, StringComparison.Ordinal);
    }

    private static async Task ExpectAsync(string gateway, string message)
    {
        using ProgramProcess kv =
            ProgramProcess.Start("Client", "--gateways", gateway, "--connect-within", "3600", "get", "a");
        await RaftTestCluster.WaitAsync($"the tool says: {message}", () => kv.Errors.Contains(message));
    }

    private string[] Silo(params string[] more) =>
        ["--seeds", $"127.0.0.1:{_seed}", "--silo-port", $"{_siloPort}", "--gateway-port", "0", .. more];

    private Task<IHost> JoinAsync(string name, Action<ISiloBuilder> parts) => _silos.StartAsync(name,
        options => (options.Name, options.Seeds, options.StoresData) = (name, ReservedPorts.AsSeeds(_seed), false),
        silo => parts(silo.UseOrleansRaftClustering()
            .Configure<ClusterOptions>(cluster => cluster.ServiceId = "orleans-raft")));
}
