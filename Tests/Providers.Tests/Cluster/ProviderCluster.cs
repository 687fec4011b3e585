using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Orleans.Tests;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Three silos with all providers. Records, chunks and markers lie in different groups.</summary>
public sealed class ProviderCluster : IAsyncLifetime
{
    public const string Binary = "binary";
    public const string Keeping = "keeping";
    public const string Tiny = "tiny";

    /// <summary>The name of the grain directory. The test host replaces the default one with its own.</summary>
    public const string DirectoryName = NoteGrain.DirectoryName;

    private static readonly string[] Boundaries = ["chunks/", "reminders/ring/8", "uploads/"];

    private readonly RaftTestCluster _cluster;

    public ProviderCluster() => _cluster = new RaftTestCluster
    {
        Configure = raft =>
        {
            raft.Client = RaftTestCluster.Patient;
            raft.SplitKeys = [.. Boundaries.Select(key => ProviderKeys.Encode(ProviderKeys.Root + key))];
        },
        ConfigureSilo = AddProviders,
    };

    /// <summary>The services of each silo.</summary>
    public List<IServiceProvider> Silos { get; } = [];

    public IServiceProvider Services => Silos[0];

    /// <summary>The store as a client outside the silos sees it.</summary>
    public IKeyValueStore Store => _cluster.Store.ForProviders();

    public IGrainFactory Client => _cluster.Client;

    public IGrainFactory Grains => Services.GetRequiredService<IGrainFactory>();

    public static string NewName() => Guid.NewGuid().ToString("N");

    public static GrainId NewGrain() => GrainId.Create("test", NewName());

    public static byte[] RandomBytes(int length)
    {
        byte[] bytes = new byte[length];
        Random.Shared.NextBytes(bytes);
        return bytes;
    }

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    /// <summary>The keys of all chunks, leases and markers.</summary>
    public async Task<string[]> ChunkKeysAsync() => await Store.ScanAsync(KeyRange.Prefix(ChunkSet.ChunkPrefix))
        .Concat(Store.ScanAsync(KeyRange.Prefix(ChunkSet.MarkerPrefix)))
        .Select(row => ProviderKeys.Describe(row.Key)).ToArrayAsync();

    /// <summary>Sweeps until no chunk is left. One sweep may ask a replica that has not seen a marker yet.</summary>
    public Task SweepAllChunksAsync() => RaftTestCluster.WaitAsync("all chunks are removed", async () =>
    {
        await new ChunkStore(Store).SweepAsync(default);
        return await ChunkKeysAsync() is [];
    });

    private void AddProviders(ISiloBuilder silo)
    {
        silo.AddOrleansRaftGrainStorageAsDefault().AddOrleansRaftGrainStorage(Binary)
            .AddOrleansRaftGrainStorage(Keeping, options => options.DeleteStateOnClear = false)
            .AddOrleansRaftGrainStorage(Tiny, options => options.MaxStateBytes = 100)
            .UseOrleansRaftReminders().AddOrleansRaftGrainDirectory(DirectoryName)
            .UseTransactions().AddOrleansRaftTransactionalStateStorageAsDefault()
            .AddOrleansRaftDistributedCache()
            .AddOrleansRaftDistributedLocks(options => options.LeaseTime = TimeSpan.FromHours(1))
            .Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromMilliseconds(100))
            .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = RaftTestCluster.Deadline)
            .Configure<TransactionalStateOptions>(options =>
                options.LockTimeout = options.LockAcquireTimeout = options.PrepareTimeout = RaftTestCluster.Deadline);
        silo.Services.AddKeyedSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>(Binary);
        silo.Services.AddHybridCache();
        silo.AddStartupTask((services, _) =>
        {
            lock (Silos) Silos.Add(services);
            return Task.CompletedTask;
        });
    }
}

[CollectionDefinition(nameof(ProviderCluster))]
public sealed class SharedProviderCluster : ICollectionFixture<ProviderCluster>;
