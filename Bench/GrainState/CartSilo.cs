using System.Diagnostics;
using System.Runtime;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Persistence;
using Orleans.Runtime.Hosting;
using Orleans.Serialization;
using Orleans.Storage;
using StackExchange.Redis;

namespace Orleans.Raft.Bench;

/// <param name="Activates">Whether each call is to a new grain. Otherwise each caller has its own.</param>
internal sealed record CartLoad(CartStorage Storage, int Callers, bool Activates, double Seconds)
{
    /// <summary>About how large a state is.</summary>
    public int Bytes { get; init; }

    public CartChange Change { get; init; }

    /// <summary>How many grains the callers share out. Each has at least one on each silo.</summary>
    public int Grains { get; init; }

    /// <summary>Whether the run writes each grain once, however long that takes.</summary>
    public bool Fills { get; init; }

    public int Lines => Math.Max(0, (Bytes / CartLine.Bytes) - 1);
}

/// <param name="CompiledMethods">How many the JIT compiler of the first silo has compiled so far.</param>
internal sealed record CartRun(
    int Calls, double Seconds, double P50Milliseconds, double P99Milliseconds, long CompiledMethods)
{
    /// <summary>What the silos and the servers have used meanwhile.</summary>
    public TimeSpan ProcessorTime { get; init; }

    /// <summary>What they have written to the disks.</summary>
    public long DiskBytes { get; init; }

    /// <summary>What all processes of the machine have sent over the loopback interface.</summary>
    public long NetworkBytes { get; init; }

    public double PerSecond => Calls / Seconds;
}

/// <summary>The connection strings of the rivals; null for one that is not measured.</summary>
internal sealed record CartServers(string? Redis, string? ReplicatedRedis, string? Database);

/// <summary>One of three silos of an application with default settings. The first also makes the load.</summary>
/// <param name="Ports">The silos' ports, and then the seeds'.</param>
internal sealed record CartSilo(int Number, int[] Ports, string Directory, CartServers Servers)
{
    public const string StepName = "cart-silo";
    public const int Count = 3;

    private const string Primary = "primary";

    private long _newestKey = int.MaxValue;

    /// <summary>Whether Redis gets the store's JSON, so that the serializer does not count.</summary>
    public bool SharesJson { get; init; }

    /// <summary>Answers each line of its input with a run, until the input ends.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        IHost host = new HostBuilder().UseOrleans(Configure).Build();
        await host.StartAsync(cancellationToken);
        Console.WriteLine(ApplicationSilo.Ready);
        var grains = host.Services.GetRequiredService<IGrainFactory>();
        while (await Task.Factory.StartNew(Console.ReadLine, cancellationToken, TaskCreationOptions.LongRunning,
            TaskScheduler.Default) is { } line)
            Console.WriteLine(JsonSerializer.Serialize(await MeasureAsync(grains, JsonSerializer.Deserialize<CartLoad>(line)!)));
    }

    private async Task<CartRun> MeasureAsync(IGrainFactory grains, CartLoad load)
    {
        var type = GrainType.Create($"{load.Storage}");
        int sets = Math.Max(1, load.Grains / Count / load.Callers);
        // Each size has its own grains.
        long firstKey = (long)Count * load.Lines << 32;
        var clock = Stopwatch.StartNew();
        List<double>[] byCaller = await Task.WhenAll(
            Enumerable.Range(0, load.Callers).Select(caller => Task.Run(async () =>
        {
            List<double> milliseconds = [];
            do
            {
                int set = load.Fills ? milliseconds.Count / Count : Random.Shared.Next(sets);
                // With one grain each, the callers of local grains would make most of the calls.
                long key = load.Activates ? Interlocked.Increment(ref _newestKey)
                    : firstKey + (Count * (caller + (set * load.Callers))) + ((caller + milliseconds.Count) % Count);
                long start = Stopwatch.GetTimestamp();
                await grains.GetGrain<ICartGrain>(GrainId.Create(type, GrainIdKeyExtensions.CreateIntegerKey(key)))
                    .Write(load.Lines, load.Change);
                milliseconds.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            }
            while (load.Fills ? milliseconds.Count < Count * sets : clock.Elapsed.TotalSeconds < load.Seconds);
            return milliseconds;
        })));
        double seconds = clock.Elapsed.TotalSeconds;
        double[] all = [.. byCaller.SelectMany(milliseconds => milliseconds)];
        Array.Sort(all);
        return new CartRun(
            all.Length, seconds, all[all.Length / 2], all[(int)(all.Length * 0.99)], JitInfo.GetCompiledMethodCount());
    }

    private void Configure(ISiloBuilder silo)
    {
        silo.UseOrleansRaftClustering(options =>
        {
            (options.Name, options.DataDirectory) = ($"silo-{Number}", Path.Combine(Directory, $"silo-{Number}"));
            options.Seeds = string.Join(',', Ports[Count..].Select(port => $"127.0.0.1:{port}"));
            (options.SiloPort, options.SeedPort, options.GatewayPort) = (Ports[Number], Ports[Count + Number], 0);
        });
        silo.AddPlacementDirector<ByKeyPlacement>(_ => new ByKeyDirector(Ports[..Count]));
        silo.AddOrleansRaftGrainDirectory(CartGrain.StoreDirectory).AddOrleansRaftGrainStorage(nameof(CartStorage.Raft))
            .AddOrleansRaftGrainStorage(nameof(CartStorage.RaftTwin))
            .AddOrleansRaftGrainStorage(nameof(CartStorage.RaftWithoutDirectory))
            .AddOrleansRaftGrainStorage(nameof(CartStorage.RaftBinary))
            .AddOrleansRaftGrainStorage(nameof(CartStorage.RaftHistory)).AddStateHistory<KeptCart>(TimeSpan.FromDays(30));
        UseBinary<Configuration.OrleansRaftGrainStorageOptions>(silo, CartStorage.RaftBinary);
        if (Servers.Database is { } database)
            silo.AddAdoNetGrainStorage(nameof(CartStorage.AdoNet),
                options => (options.Invariant, options.ConnectionString) = ("Npgsql", database));
        if (Servers.Redis is { } redis) AddRedis(silo, redis);
        if (Servers.ReplicatedRedis is { } primary) AddReplicatedRedis(silo, primary);
        if (!SharesJson) return;
        foreach (string storage in (string[])[nameof(CartStorage.Redis), Primary])
        {
            silo.Services.AddOptions<RedisStorageOptions>(storage).Configure<IServiceProvider>((options, services) => options.GrainStorageSerializer =
                services.GetRequiredKeyedService<IGrainStorageSerializer>(Configuration.OrleansRaftStateOptions.JsonSerializerKey));
        }
    }

    private static void AddRedis(ISiloBuilder silo, string server)
    {
        foreach (CartStorage storage in (CartStorage[])[CartStorage.Redis, CartStorage.RedisBinary])
            silo.AddRedisGrainStorage($"{storage}", options => options.ConfigurationOptions = ConfigurationOptions.Parse(server));
        UseBinary<RedisStorageOptions>(silo, CartStorage.RedisBinary);
    }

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
