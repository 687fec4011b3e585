using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests <c>UseOrleansRaft</c> and its parts on one or two silos.</summary>
public sealed class ApplicationSiloTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task The_store_serves_from_before_the_startup_tasks_until_the_last_grain_has_stopped()
    {
        IHost silo = await _silos.StartAsync("a", parts: builder => builder.UseOrleansRaft().AddStartupTask(
            (services, _) =>
            {
                Assert.True(services.GetRequiredService<SiloNodes>().Serving.IsCompletedSuccessfully);
                return services.GetRequiredService<IGrainFactory>().GetGrain<IDraftGrain>(0).Type("kept");
            }));
        ILocalSiloDetails details = silo.Get<ILocalSiloDetails>();
        Assert.Equal((Dns.GetHostName(), IPAddress.Loopback), (details.Name, details.SiloAddress.Endpoint.Address));
        await _silos.StopAsync(silo);
        Assert.Equal("kept!", await (await _silos.StartAsync("a")).Draft().Type("!"));
    }

    [Fact]
    public async Task A_data_directory_keeps_its_name_survives_losing_its_seed_data_and_never_gets_a_second_store()
    {
        IHost silo = await _silos.StartAsync("a", options => options.Name = "first");
        await silo.Draft().Type("kept");
        await _silos.StopAsync(silo);
        await RefusedAsync("OrleansRaft:Name is 'second'; it must be 'first'",
            _silos.StartAsync("a", options => options.Name = "second"));

        Directory.Delete(_silos.DirectoryOf("a/seed"), recursive: true);
        silo = await _silos.StartAsync("a", parts: UseNewClusterId);
        Assert.Equal(("first", "kept"), (silo.Get<ILocalSiloDetails>().Name, await silo.Draft().Type("")));
        await _silos.StopAsync(silo);

        Directory.Delete(_silos.DirectoryOf("a/store"), recursive: true);
        await RefusedAsync("holds no store", _silos.StartAsync("a", parts: UseNewClusterId));
        await File.WriteAllTextAsync(_silos.DirectoryOf("a/silo.state"), "{}");
        await RefusedAsync("silo.state cannot be read", _silos.StartAsync("a"));

        static void UseNewClusterId(ISiloBuilder builder) =>
            builder.UseOrleansRaft().Configure<ClusterOptions>(cluster => cluster.ClusterId = "new");
    }

    [Fact]
    public async Task A_silo_with_the_name_or_port_of_a_running_one_is_refused_and_does_it_no_harm()
    {
        int[] seed = ReservedPorts.Next(1);
        IHost silo = await _silos.StartAsync("a", seed[0], seed);
        int port = silo.Get<ILocalSiloDetails>().SiloAddress.Endpoint.Port;
        await RefusedAsync("a silo named a is already running", _silos.StartAsync("b", options =>
            (options.Name, options.Seeds) = ("a", ReservedPorts.AsSeeds(seed[0], options.SeedPort!.Value))));
        await RefusedAsync($"OrleansRaft:SiloPort is '{port}'", _silos.StartAsync("b", options =>
            (options.SiloPort, options.SeedPort, options.Seeds) = (port, 0, ReservedPorts.AsSeeds(seed))));
        Assert.Equal(SiloStatus.Active,
            Assert.Single((await silo.Get<IMembershipTable>().ReadAllAsync()).Members).Item1.Status);
    }

    [Fact]
    public async Task With_clustering_alone_a_silo_takes_the_address_of_one_whose_clock_was_a_day_ahead()
    {
        int seed = ReservedPorts.Next(), port = ReservedPorts.Next();
        IHost first = await _silos.StartAsync("a", options => (options.SeedPort, options.GatewayPort) = (seed, 0), Use);
        Assert.Null(first.Services.GetService<IKeyValueStore>());
        SiloAddress ahead = SiloAddress.New(IPAddress.Loopback, port, SiloAddress.AllocateNewGeneration() + 86_400);
        await new SiloFolder(_silos.DirectoryOf("fast"))
            .RememberAsync("fast", memory => memory with { LastRun = ahead.ToParsableString() });
        IHost fast = await StartAsync("fast");
        Assert.True(fast.Get<ILocalSiloDetails>().SiloAddress.IsSuccessorOf(ahead));
        await _silos.StopAsync(fast);

        IHost second = await StartAsync("slow");
        SiloAddress slow = second.Get<ILocalSiloDetails>().SiloAddress;
        Assert.True(slow.IsSuccessorOf(ahead));
        await RaftTestCluster.WaitAsync("it is active", () =>
            first.Get<IClusterMembershipService>().CurrentSnapshot.GetSiloStatus(slow) == SiloStatus.Active);
        Assert.Single(await first.Get<IGrainFactory>().GetGrain<IManagementGrain>(0).GetRuntimeStatistics([slow]));
        await _silos.StopAsync(second);

        // If the application has its own host lifetime, the silo's address is fixed before the silo can read the
        // membership table.
        await RefusedAsync("Start this silo again", StartAsync("service", UseOwnLifetime));
        IHost service = await StartAsync("service", UseOwnLifetime);
        Assert.True(service.Get<ILocalSiloDetails>().SiloAddress.IsSuccessorOf(slow));
        await _silos.StopAsync(service);

        Task<IHost> StartAsync(string name, Action<ISiloBuilder>? parts = null) => _silos.StartAsync(name, options =>
            (options.Name, options.SiloPort, options.SeedPort, options.Seeds) =
                (name, port, 0, ReservedPorts.AsSeeds(seed)),
            parts ?? Use);

        static void UseOwnLifetime(ISiloBuilder builder) =>
            builder.UseOrleansRaftClustering().Services.AddSingleton<IHostLifetime, Silo.NoSignalsLifetime>();

        static void Use(ISiloBuilder builder) => builder.UseOrleansRaftClustering();
    }

    [Fact]
    public async Task Adding_only_grain_storage_runs_the_store_with_another_clustering_provider()
    {
        int primary = ReservedPorts.Next();
        IHost first = await StartAsync("a", primary);
        await first.Get<IKeyValueStore>().PutAsync("key", "one store");
        IHost second = await StartAsync("b", ReservedPorts.Next());
        Assert.Equal("one store", await second.Get<IKeyValueStore>().GetTextAsync("key"));
        await second.ReachAsync(HealthStatus.Healthy);
        await _silos.StopAsync(second);

        Task<IHost> StartAsync(string name, int port) => _silos.StartAsync(name, options => options.Name = name,
            builder => builder.AddOrleansRaftGrainStorageAsDefault()
                .UseLocalhostClustering(port, ReservedPorts.Next(), new IPEndPoint(IPAddress.Loopback, primary)));
    }

    [Fact]
    public async Task A_store_forms_beside_a_silo_that_runs_none()
    {
        var primary = new IPEndPoint(IPAddress.Loopback, ReservedPorts.Next());
        await _silos.StartAsync("plain",
            parts: builder => builder.UseLocalhostClustering(primary.Port, ReservedPorts.Next(), primary));

        IHost silo = await _silos.StartAsync("a", options => options.Name = options.Nodes = "a",
            builder => builder.AddOrleansRaftGrainStorageAsDefault()
                .UseLocalhostClustering(ReservedPorts.Next(), ReservedPorts.Next(), primary));

        await silo.ReachAsync(HealthStatus.Healthy);
    }

    private static async Task RefusedAsync(string reason, Task starting) =>
        Assert.Contains(reason, (await Assert.ThrowsAnyAsync<Exception>(() => starting)).Message);
}
