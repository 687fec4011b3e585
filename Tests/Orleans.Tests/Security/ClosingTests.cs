using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Gives silos that run a secret, and then another one, with one restart at a time.</summary>
public sealed class ClosingTests : IAsyncLifetime
{
    private const string Old = ClosedCluster.Secret, New = "made-up-secret-that-follows-the-first";

    private readonly ApplicationSilos _hosts = new();
    private readonly int[] _seeds = ReservedPorts.Next(3), _gateways = ReservedPorts.Next(3);
    private readonly IHost[] _silos = new IHost[3];

    private IAccessAdministration Administration => _silos[0].Get<IAccessAdministration>();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task An_open_cluster_closes_and_keeps_its_tokens_through_a_new_secret()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(async i => _silos[i] = await StartAsync(i, "none")));
        Assert.Contains("'none'", _silos[0].Get<OrleansRaftHealth>().WhyOpen);
        await RestartAsync(0, Old);
        await WaitForObstacleAsync("silo-1 has no secret");
        await Assert.ThrowsAsync<AdministrationRefusedException>(Administration.CloseAsync);
        await CallSiloPortAsync();
        Assert.True(_silos[0].Get<SiloSecurity>().Tls.AllowsPlain);
        await RestartAsync(1, Old);
        await RestartAsync(2, Old);
        IHost plain = await ConnectAsync(null);
        await plain.Get<IKeyValueStore>().PutAsync("key", "kept");
        await WaitForObstacleAsync("127.0.0.1 on the gateway port of silo-0 has neither");
        string token = SecretText.MakeToken();
        await Administration.AddTokenAsync(token, "shop", Access.Data);

        await Administration.CloseAsync();
        Assert.All(_silos, silo => Assert.Null(silo.Get<OrleansRaftHealth>().WhyOpen));
        await _hosts.StopAsync(plain);
        await Assert.ThrowsAsync<ConnectionFailedException>(() => ConnectAsync(null));

        for (int i = 0; i < 3; i++) await RestartAsync(i, $"{New},{Old}");
        IHost late = await ConnectAsync(Old);
        await WaitForObstacleAsync("has only an older secret");
        await _hosts.StopAsync(late);
        for (int i = 0; i < 3; i++) await RestartAsync(i, New);
        await Assert.ThrowsAsync<ConnectionFailedException>(() => ConnectAsync(null));
        await Assert.ThrowsAsync<ConnectionFailedException>(() => ConnectAsync(Old));
        Assert.Equal("kept", (await (await ConnectAsync(token)).Get<IKeyValueStore>().ReadAsync("key"))?.Text);
        Assert.Empty((await Administration.DescribeAsync()).Obstacles);
    }

    [Fact]
    public async Task A_silo_beyond_loopback_does_not_start_without_a_secret()
    {
        OrleansConfigurationException refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() =>
            _hosts.StartAsync("alone", parts: silo => silo.UseOrleansRaft().Configure<EndpointOptions>(ports =>
                ports.GatewayListeningEndpoint = new IPEndPoint(IPAddress.Parse("192.0.2.1"), _gateways[0]))));
        Assert.Contains("openssl rand -hex 32", refusal.Message);
        Assert.False(Directory.Exists(_hosts.DirectoryOf("alone")));
    }

    [Theory]
    [InlineData("10.0.0.1", "Unknown")]
    [InlineData("127.0.0.1", "Loopback")]
    public async Task A_directory_of_0_7_0_tells_only_whether_it_was_on_loopback(string address, string expected)
    {
        string folder = Directory.CreateDirectory(_hosts.DirectoryOf("old")).FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, "silo.state"),
            $$"""{"Version":1,"Name":"old","LastRun":"{{address}}:11111@1","HasStore":true}""");
        var memory = new SiloFolder(folder);
        Assert.Equal(expected, $"{memory.LastExposure}");
        await memory.RememberAsync(Exposure.Closed, closableSince: null);
        Assert.Contains("\"Exposure\":\"Closed\"", await File.ReadAllTextAsync(Path.Combine(folder, "silo.state")));
        Assert.Equal(Exposure.Closed, new SiloFolder(folder).LastExposure);
    }

    [Fact]
    public void A_silo_whose_directory_does_not_say_that_it_was_open_allows_no_plain_traffic()
    {
        using var upgraded = new SiloSecurity(new() { Secret = Old }, NullLogger.Instance, false, Exposure.Unknown);
        Assert.Equal((false, Exposure.Undecided), (upgraded.Tls.AllowsPlain, upgraded.Exposure));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_silo_without_a_store_gets_the_tokens_from_the_others()
    {
        IHost first =
            await _hosts.StartAsync("silo-0", options => (options.Name, options.SeedPort) = ("silo-0", _seeds[0]),
            silo => silo.UseOrleansRaft().UseOrleansRaftSecurity(security => security.Secret = Old));
        IHost bare = await _hosts.StartAsync("bare", options =>
                (options.Name, options.SeedPort, options.Seeds) = ("bare", 0, ReservedPorts.AsSeeds(_seeds[0])),
            silo => silo.UseOrleansRaftClustering().UseOrleansRaftSecurity(security => security.Secret = Old));
        string token = SecretText.MakeToken(), id = new SecretText(token).Id;
        await first.Get<IAccessAdministration>().AddTokenAsync(token, "shop", Access.Data);
        Assert.NotNull(await bare.Get<SiloSecurity>().Tls.FindToken(id, default));
        await first.Get<IAccessAdministration>().RevokeTokenAsync(id);
        await RaftTestCluster.WaitAsync("the silo has dropped the token",
            () => bare.Get<SiloSecurity>().Rules.FindToken(id).Key is null);
    }

    /// <summary>Does what <c>kv</c> does if it is given the wrong port.</summary>
    private async Task CallSiloPortAsync()
    {
        using var client = new Client.ClientSecurity(
            Microsoft.Extensions.Options.Options.Create(new OrleansRaftClientSecurityOptions { Secret = Old }),
            NullLoggerFactory.Instance);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(_silos[0].Get<ILocalSiloDetails>().SiloAddress.Endpoint);
        using Common.SeedStream stream = await Common.SeedStream.CallAsync(socket, client.Tls, default);
    }

    private Task<TimeSpan> WaitForObstacleAsync(string part) => RaftTestCluster.WaitAsync($"the status says '{part}'",
        async () => (await Administration.DescribeAsync()).Obstacles.Any(obstacle => obstacle.Contains(part)));

    private async Task RestartAsync(int i, string secret)
    {
        await _hosts.StopAsync(_silos[i]);
        _silos[i] = await StartAsync(i, secret);
        await RaftTestCluster.WaitAsync("the silo has caught up",
            async () => await _silos[i].Get<OrleansRaftHealth>().WhyNotCaughtUpAsync() is null);
    }

    private Task<IHost> StartAsync(int i, string secret) => _hosts.StartAsync($"silo-{i}", options =>
    {
        (options.Name, options.Seeds) = ($"silo-{i}", ReservedPorts.AsSeeds(_seeds));
        (options.SeedPort, options.GatewayPort) = (_seeds[i], _gateways[i]);
    }, silo => silo.UseOrleansRaft().UseOrleansRaftSecurity(security => security.Secret = secret));

    private Task<IHost> ConnectAsync(string? credential) => _hosts.StartAsync(SecuredCluster.PatientClient(client =>
        SecuredCluster.UseGateway(client, _gateways[0])
            .UseOrleansRaftSecurity(security => ClosedCluster.Give(security, credential))));
}
