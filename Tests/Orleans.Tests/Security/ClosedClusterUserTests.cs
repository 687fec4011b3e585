using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests what a closed cluster says about itself, and the ways to reach it from outside.</summary>
[Collection(nameof(ClosedCluster))]
public sealed class ClosedClusterUserTests(ClosedCluster cluster)
{
    private string Seeds => ReservedPorts.AsSeeds(cluster.Seeds);

    [Fact]
    public async Task A_start_says_that_the_silo_serves_and_nothing_of_levels_or_restores()
    {
        await cluster.Log.WaitForAsync("The silo silo-0 is serving. It is closed, and its traffic is encrypted. "
            + $"Its data is in {cluster.Hosts.DirectoryOf("silo-0")}.");
        Assert.Empty(cluster.Log.With("all nodes run version").Concat(cluster.Log.With("restored first")));
        ClusterStatus status = await cluster.Silos[0].Get<IClusterAdministration>().GetStatusAsync();
        Assert.Equal([true], status.Nodes.Where(node => node.IsUp).Select(node => node.Health!.IsEncrypted).Distinct());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_without_a_token_ends_its_process_with_the_reason(bool usesSeeds)
    {
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.Hosts.StartAsync(
            new HostBuilder().UseOrleansClient(client =>
            {
                if (usesSeeds) client.UseOrleansRaft(Seeds);
                else client.UseGatewayHosts($"127.0.0.1:{cluster.Gateways[0]}");
            })));
        Assert.Matches("^This client does not start.*needs a token", RefusalExit.FindText(refusal));
    }

    [Fact]
    public async Task A_silo_of_another_cluster_uses_the_store_and_is_unhealthy_once_its_token_is_revoked()
    {
        string token = SecretText.MakeToken();
        await cluster.Administration.AddTokenAsync(token, "remote", Access.Data);
        IHost silo = await cluster.Hosts.StartAsync("elsewhere", parts: builder => builder.UseOrleansRaft().Services
            .AddOrleansRaftRemoteStore(SettingsOf(token), "shop")
            .AddHealthChecks().AddOrleansRaftClientCheck("shop", tags: ["remote"]));

        await silo.Services.GetRequiredKeyedService<IKeyValueStore>("shop").PutAsync("remote", "written");
        Assert.Equal("written", await cluster.Silos[0].Get<IKeyValueStore>().GetTextAsync("remote"));
        Assert.Null(await silo.Get<IKeyValueStore>().GetTextAsync("remote"));
        await RaftTestCluster.WaitAsync("it is healthy", async () =>
            (await CheckAsync()).Status == HealthStatus.Healthy);

        await cluster.Administration.RevokeTokenAsync(new SecretText(token).Id);
        await RaftTestCluster.WaitAsync("its health names the token", async () =>
            await CheckAsync() is { Status: HealthStatus.Unhealthy, Description: { } why } && why.Contains("revoked"));
        await cluster.Hosts.StopAsync(silo);

        async Task<HealthReportEntry> CheckAsync() =>
            (await silo.Get<HealthCheckService>().CheckHealthAsync(check => check.Tags.Contains("remote")))
            .Entries["orleans-raft-client-shop"];
    }

    [Fact]
    public async Task A_remote_store_without_a_name_is_the_only_store_of_its_host()
    {
        IConfiguration settings = SettingsOf(cluster.Tokens[Access.Read]);
        IHost alone = await cluster.Hosts.StartAsync(
            new HostBuilder().ConfigureServices(services => services.AddOrleansRaftRemoteStore(settings)));
        Assert.NotNull(await alone.Get<IKeyValueStore>().GetLimitsAsync());
        await cluster.Hosts.StopAsync(alone);

        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => cluster.Hosts.StartAsync(
            new HostBuilder().ConfigureServices(services =>
                services.AddOrleansRaftRemoteStore(settings).AddOrleansRaftRemoteStore(settings))));
        Assert.Contains("two stores", refusal.Message);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_remote_store_never_takes_the_place_of_a_silos_own_store(bool hasOnlyStorage)
    {
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() =>
            cluster.Hosts.StartAsync($"own-{hasOnlyStorage}", parts: builder =>
            {
                builder.Services.AddOrleansRaftRemoteStore(SettingsOf(cluster.Tokens[Access.Data]));
                if (hasOnlyStorage) builder.UseOrleansRaftClustering().AddOrleansRaftGrainStorageAsDefault();
                else builder.UseOrleansRaft();
            }));
        Assert.Contains("two stores", refusal.Message);
    }

    [Fact]
    public void A_remote_store_needs_its_seeds()
    {
        IConfiguration settings = new ConfigurationBuilder().Build().GetSection("Shop");
        var refusal = Assert.Throws<OrleansConfigurationException>(
            () => new ServiceCollection().AddOrleansRaftRemoteStore(settings));
        Assert.Contains("Shop:Seeds is missing", refusal.Message);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task Kv_finds_the_silos_through_the_seeds_in_its_environment()
    {
        await cluster.Silos[0].Get<IKeyValueStore>().PutAsync("found", "through seeds");
        ProcessStartInfo start = ProgramFiles.Command(ProgramFiles.Find("Client"), ["--timeout", "60", "get", "found"]);
        start.Environment["OrleansRaft__Seeds"] = Seeds;
        start.Environment["OrleansRaft__Token"] = cluster.Tokens[Access.Read];
        using ProgramProcess kv = ProgramProcess.Start(start);
        (int code, string output, string errors) = await kv.EndAsync();
        Assert.Equal((0, "through seeds", ""), (code, output.Trim(), errors));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task Kv_says_that_the_seeds_refuse_its_token()
    {
        ProcessStartInfo start = ProgramFiles.Command(ProgramFiles.Find("Client"), ["status"]);
        start.Environment["OrleansRaft__Seeds"] = Seeds;
        start.Environment["OrleansRaft__Token"] = SecretText.MakeToken();
        using ProgramProcess kv = ProgramProcess.Start(start);
        Assert.Contains("ERR AccessDenied: The seeds refuse this client", (await kv.EndAsync()).Item3);
    }

    private IConfigurationSection SettingsOf(string token) => new ConfigurationBuilder()
        .AddCommandLine([$"Shop:Seeds={Seeds}", $"Shop:Token={token}"]).Build().GetSection("Shop");
}
