using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Persistence;
using Orleans.Raft.Processes;
using Orleans.Runtime.Hosting;
using Orleans.Serialization;
using Orleans.Storage;
using StackExchange.Redis;

namespace Orleans.Raft.Bench;

/// <summary>The connection strings of the rivals that are measured.</summary>
/// <param name="Redis">Those of the storages that use Orleans' provider for Redis.</param>
internal sealed record CartServers(Dictionary<CartStorage, string> Redis, string? Database);

/// <summary>One of three silos of an application with default settings. The first also makes the load.</summary>
/// <param name="Ports">The silos' ports, and then the seeds'.</param>
internal sealed record CartSilo(int Number, int[] Ports, string Directory, CartServers Servers)
{
    public const string StepName = "cart-silo";
    public const string SecretVariable = "OrleansRaft__Secret";
    public const int Count = ApplicationProcesses.Count;

    private const string Primary = "primary";

    /// <summary>Whether Redis gets the store's JSON, so that the serializer does not count.</summary>
    public bool SharesJson { get; init; }

    /// <summary>The silo's setting of that name; null for the default.</summary>
    public int? MemoryLimit { get; init; }

    /// <summary>Answers each line of its input with a run, until the input ends.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var counts = new SiloCounts();
        IHost host = new HostBuilder().UseOrleans(Configure).Build();
        await host.StartAsync(cancellationToken);
        Console.WriteLine(ApplicationProcesses.Ready);
        var callers = new CartCallers(host.Services);
        while (await Task.Factory.StartNew(Console.ReadLine, cancellationToken, TaskCreationOptions.LongRunning,
            TaskScheduler.Default) is { } line)
        {
            CartLoad load = JsonSerializer.Deserialize<CartLoad>(line)!;
            Console.WriteLine(JsonSerializer.Serialize(load.Callers > 0 ? await callers.RunAsync(load)
                : new CartRun(0, 1, 0, 0, 0) { Counts = counts.Read(host.Services.GetRequiredService<IClusterMembershipService>()) }));
        }
    }

    private void Configure(ISiloBuilder silo)
    {
        silo.UseOrleansRaftClustering(options =>
        {
            (options.Name, options.DataDirectory) =
                ($"silo-{Number}", Path.GetFullPath(Path.Combine(Directory, $"silo-{Number}")));
            options.MemoryLimit = MemoryLimit;
            options.Seeds = string.Join(',', Ports[Count..].Select(port => $"127.0.0.1:{port}"));
            (options.SiloPort, options.SeedPort, options.GatewayPort) = (Ports[Number], Ports[Count + Number], 0);
        });
        silo.UseOrleansRaftSecurity(options => options.Secret = Environment.GetEnvironmentVariable(SecretVariable));
        silo.AddPlacementDirector<ByKeyPlacement>(_ => new ByKeyDirector(Ports[..Count]));
        silo.UseOrleansRaftStatePlacement();
        silo.AddOrleansRaftGrainDirectory(CartGrain.StoreDirectory).AddOrleansRaftGrainStorage(nameof(CartStorage.Raft))
            .AddOrleansRaftGrainStorage(nameof(CartStorage.RaftTwin))
            .AddOrleansRaftGrainStorage(nameof(CartStorage.RaftWithoutDirectory))
            .AddOrleansRaftGrainStorage(nameof(CartStorage.RaftBinary))
            .AddOrleansRaftGrainStorage(nameof(CartStorage.RaftHistory)).AddStateHistory<KeptCart>(TimeSpan.FromDays(30));
        UseBinary<Configuration.OrleansRaftGrainStorageOptions>(silo, CartStorage.RaftBinary);
        if (Servers.Database is { } database)
            silo.AddAdoNetGrainStorage(nameof(CartStorage.AdoNet),
                options => (options.Invariant, options.ConnectionString) = ("Npgsql", database));
        foreach ((CartStorage storage, string server) in Servers.Redis)
        {
            if (storage == CartStorage.RedisReplicated) AddReplicatedRedis(silo, server);
            else AddRedis(silo, storage, server);
        }
        UseBinary<RedisStorageOptions>(silo, CartStorage.RedisBinary);
        if (!SharesJson) return;
        foreach (string storage in
            (string[])[nameof(CartStorage.Redis), nameof(CartStorage.Valkey), nameof(CartStorage.Garnet), Primary])
        {
            silo.Services.AddOptions<RedisStorageOptions>(storage).Configure<IServiceProvider>((options, services) => options.GrainStorageSerializer =
                services.GetRequiredKeyedService<IGrainStorageSerializer>(Configuration.OrleansRaftStateOptions.JsonSerializerKey));
        }
    }

    private static void AddRedis(ISiloBuilder silo, CartStorage storage, string server) => silo.AddRedisGrainStorage(
        $"{storage}", options => options.ConfigurationOptions = ConfigurationOptions.Parse(server));

    private static void AddReplicatedRedis(ISiloBuilder silo, string server)
    {
        IConnectionMultiplexer shared = ConnectionMultiplexer.Connect(server);
        silo.AddRedisGrainStorage(Primary, options => (options.ConfigurationOptions, options.CreateMultiplexer) =
            (ConfigurationOptions.Parse(server), _ => Task.FromResult((shared, true))));
        silo.Services.AddGrainStorage(nameof(CartStorage.RedisReplicated),
            (services, _) => new ReplicatedRedis(services.GetRequiredKeyedService<IGrainStorage>(Primary), shared));
    }

    private static void UseBinary<TOptions>(ISiloBuilder silo, CartStorage storage)
        where TOptions : class, IStorageProviderSerializerOptions => silo.Services.AddOptions<TOptions>($"{storage}")
        .Configure<Serializer>((options, serializer) =>
            options.GrainStorageSerializer = new OrleansGrainStorageSerializer(serializer));
}
