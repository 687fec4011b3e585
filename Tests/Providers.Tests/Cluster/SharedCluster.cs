using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Shell;
using Orleans.Streams;
using Orleans.Streams.Filtering;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Three silos with every provider.</summary>
public sealed class SharedCluster : IAsyncLifetime
{
    public const string Streams = "events";

    /// <summary>Has no cache, so that every subscriber that is behind reads from the store.</summary>
    public const string Uncached = "uncached";

    public const string Filtered = "filtered";
    public const string Small = "small";
    public const string ShortLived = "short-lived";

    /// <summary>A grain storage that refuses states of more than 1,000 bytes.</summary>
    public const string SmallStates = "small-states";

    /// <summary>A grain storage of another provider.</summary>
    public const string Foreign = "foreign";
    public const string OnlyOnClient = "only-on-client";

    /// <summary>The messages of exceptions that the option <c>IsOutage</c> knows.</summary>
    public const string SaysOutage = "an outage", SaysRefusal = "a refusal";

    private static readonly KvClientOptions Patient = new() { Timeout = TimeSpan.FromSeconds(25) };

    public InProcessTestCluster Cluster { get; private set; } = null!;

    public IClusterClient Client => Cluster.Client;

    public IServiceProvider Silo => Cluster.Silos[0].ServiceProvider;

    public IKeyValueStore Store => Silo.GetRequiredService<IKeyValueStore>().ForProviders();

    public static InProcessTestCluster Build(int silos, Action<ISiloBuilder> configureSilo,
        Action<IClientBuilder> configureClient)
    {
        var builder = new InProcessTestClusterBuilder((short)silos);
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureSilo((_, silo) =>
        {
            silo.Services.AddHostedService<DirectoryStopper>();
            silo.Services.PostConfigure<Grains.OrleansRaftOptions>(
                options => (options.Client, options.Groups) = (Patient, 1));
            configureSilo(silo);
        });
        builder.ConfigureClient(
            client => configureClient(client.UseOrleansRaft(configure: options => options.Client = Patient)));
        return builder.BuildWithOrleansRaft();
    }

    /// <summary>Takes a grain class out of a silo's build.</summary>
    /// <param name="lacks">If false, the silo only learns that other silos may lack classes.</param>
    public static void LackGrain<T>(ISiloBuilder silo, bool lacks) => silo.Services
        .PostConfigure<SiloMessagingOptions>(options => options.AssumeHomogenousSilosForTesting = false)
        .PostConfigure<GrainTypeOptions>(types => types.Classes.RemoveWhere(type => lacks && type == typeof(T)));

    public static void Quick(OrleansRaftStreamOptions options) =>
        (options.Queues, options.CheckpointInterval, options.DeadLetterAfter) =
            (2, TimeSpan.FromMilliseconds(100), TimeSpan.Zero);

    public async Task InitializeAsync()
    {
        Cluster = Build(3, silo => silo
            .AddOrleansRaftGrainStorage(SmallStates, options => options.MaxStateBytes = 1000).AddMemoryGrainStorage(Foreign)
            .AddStateIndex<NameClaim>("name", claim => claim.Name, unique: true)
            .AddOrleansRaftStreams(Streams, Quick).AddOrleansRaftStreams(Streams, Judge)
            .AddOrleansRaftStreams(Uncached, Quick).AddOrleansRaftStreams(Uncached, options => options.CacheBytes = 0)
            .AddOrleansRaftStreams(Filtered, Quick).AddStreamFilter<MultiplesFilter>(Filtered)
            .AddOrleansRaftStreams(Small, Quick)
            .AddOrleansRaftStreams(Small, options => (options.Queues, options.MaxRetainedBytes) = (1, 20_000))
            .AddOrleansRaftStreams(ShortLived, Quick)
            .AddOrleansRaftStreams(ShortLived, options => (options.Queues, options.Retention) = (1, TimeSpan.Zero))
            .UseOrleansRaftDurableJobs().AddOrleansRaftEventStoreAsDefault(options => options.SnapshotEvery = 10)
            .AddOrleansRaftEventStore("truncating", options => (options.SnapshotEvery, options.KeepEvents) = (10, 3)),
            client => Array.ForEach([Streams, Uncached, Filtered, Small, ShortLived, OnlyOnClient],
                name => client.AddOrleansRaftStreams(name, Judge)));
        await Cluster.DeployAsync();
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    public IAsyncStream<T> NewStream<T>(string provider = Streams, string space = "plain") =>
        Client.GetStreamProvider(provider).GetStream<T>(space, Guid.NewGuid());

    /// <summary>Runs a line of the shell, and returns its output.</summary>
    public Task<string> RunAsync(string line) => RunAsync(Client.ServiceProvider, line);

    public static async Task<string> RunAsync(IServiceProvider client, string line, TextWriter? log = null)
    {
        using MemoryStream input = new(Encoding.UTF8.GetBytes(line)), output = new();
        await new ShellSession(client.GetRequiredService<IKeyValueStore>(),
            client.GetRequiredService<IClusterAdministration>(), null, null, new() { Log = log ?? Console.Error })
        {
            States = client.GetRequiredService<IStateEditor>(),
            Access = client.GetService<IAccessAdministration>(),
        }.RunAsync(input, output);
        return Encoding.UTF8.GetString(output.ToArray()).TrimEnd();
    }

    private static void Judge(OrleansRaftStreamOptions options) =>
        options.IsOutage = failure => failure.Message switch { SaysOutage => true, SaysRefusal => false, _ => null };

    private sealed class MultiplesFilter : IStreamFilter
    {
        public bool ShouldDeliver(StreamId streamId, object item, string? filterData) =>
            filterData is null || (int)item % filterData.Length == 0;
    }
}

[CollectionDefinition(nameof(SharedCluster))]
public sealed class SharedClusterDefinition : ICollectionFixture<SharedCluster>;
