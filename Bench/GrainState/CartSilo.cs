using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using StackExchange.Redis;

namespace Orleans.Raft.Bench;

/// <summary>Where an application keeps its states.</summary>
internal enum CartStorage
{
    Raft,
    Redis,
    AdoNet,
    RaftBinary,
    RedisBinary,

    /// <summary>The store with Orleans' own grain directory, which the rivals use too.</summary>
    RaftWithoutDirectory,
}

/// <param name="Activates">Whether each call is to a new grain. Otherwise each caller has its own.</param>
internal sealed record CartLoad(int Callers, bool Activates, double Seconds);

internal sealed record CartRun(double PerSecond, double P50Milliseconds, double P99Milliseconds,
    double MostMilliseconds);

/// <summary>One of three silos of an application with default settings. The first also makes the load.</summary>
/// <param name="Ports">The silos' ports, and then the seeds'.</param>
/// <param name="Server">The data directory, or the connection string.</param>
internal sealed record CartSilo(CartStorage Storage, int Number, int[] Ports, string Server)
{
    public const string StepName = "cart-silo";
    public const int Count = 3;

    /// <summary>Answers each line of its input with a run, until the input ends.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        IHost host = new HostBuilder().UseOrleans(Configure).Build();
        await host.StartAsync(cancellationToken);
        Console.WriteLine(ApplicationSilo.Ready);
        var grains = host.Services.GetRequiredService<IGrainFactory>();
        long newest = int.MaxValue;
        while (await Task.Factory.StartNew(Console.ReadLine, cancellationToken, TaskCreationOptions.LongRunning,
            TaskScheduler.Default) is { } line)
        {
            CartLoad load = JsonSerializer.Deserialize<CartLoad>(line)!;
            Console.WriteLine(JsonSerializer.Serialize(await MeasureAsync(load, caller =>
                grains.GetGrain<ICartGrain>(load.Activates ? Interlocked.Increment(ref newest) : caller).Write())));
        }
    }

    private static async Task<CartRun> MeasureAsync(CartLoad load, Func<int, Task> write)
    {
        var clock = Stopwatch.StartNew();
        List<double>[] byCaller = await Task.WhenAll(
            Enumerable.Range(0, load.Callers).Select(caller => Task.Run(async () =>
        {
            List<double> milliseconds = [];
            do
            {
                long start = Stopwatch.GetTimestamp();
                await write(caller);
                milliseconds.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            }
            while (clock.Elapsed.TotalSeconds < load.Seconds);
            return milliseconds;
        })));
        double seconds = clock.Elapsed.TotalSeconds;
        double[] all = [.. byCaller.SelectMany(milliseconds => milliseconds)];
        Array.Sort(all);
        return new CartRun(all.Length / seconds, all[all.Length / 2], all[(int)(all.Length * 0.99)], all[^1]);
    }

    private void Configure(ISiloBuilder silo)
    {
        if (Storage is CartStorage.RaftBinary or CartStorage.RedisBinary)
            silo.Services.AddSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>();
        if (Storage is CartStorage.Raft or CartStorage.RaftBinary) silo.UseOrleansRaft(ConfigureStore);
        else if (Storage == CartStorage.RaftWithoutDirectory)
            silo.UseOrleansRaftClustering(ConfigureStore).AddOrleansRaftGrainStorageAsDefault();
        else ConfigureRival(silo);
    }

    private void ConfigureStore(OrleansRaftSiloOptions options)
    {
        (options.Name, options.DataDirectory) = ($"silo-{Number}", Path.Combine(Server, $"{Storage}-{Number}"));
        options.Seeds = string.Join(',', Ports[Count..].Select(port => $"127.0.0.1:{port}"));
        (options.SiloPort, options.SeedPort, options.GatewayPort) = (Ports[Number], Ports[Count + Number], 0);
    }

    private void ConfigureRival(ISiloBuilder silo)
    {
        silo.UseLocalhostClustering(Ports[Number], 0, new IPEndPoint(IPAddress.Loopback, Ports[0]), $"{Storage}");
        if (Storage == CartStorage.AdoNet)
            silo.AddAdoNetGrainStorageAsDefault(
                options => (options.Invariant, options.ConnectionString) = ("Npgsql", Server));
        else silo.AddRedisGrainStorageAsDefault(
            options => options.ConfigurationOptions = ConfigurationOptions.Parse(Server));
    }
}
