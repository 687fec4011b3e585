using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue.RocksDb;
using Orleans.Raft.Server;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Silo;

/// <summary>Puts a silo together from its settings.</summary>
internal static class SiloHost
{
    /// <summary>
    /// This program hosts only the store's few grains. By default, Orleans allocates a cache for a million and scans it
    /// whenever a silo joins or leaves.
    /// </summary>
    internal const int DirectoryCacheSize = 10_000;

    public static IHost Build(SiloSettings settings, SiloEndpoints endpoints, IConfiguration configuration)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
            new HostApplicationBuilderSettings { ContentRootPath = AppContext.BaseDirectory });
        builder.Configuration.AddConfiguration(configuration);
        builder.Logging.AddConfiguration(configuration.GetSection("Logging"));
        builder.Logging.AddSimpleConsole(console =>
        {
            console.SingleLine = true;
            (console.TimestampFormat, console.UseUtcTimestamp) = ("yyyy-MM-dd'T'HH':'mm':'ss.fff'Z' ", true);
        });
        // Standard output is for the program that starts the silo.
        builder.Logging.AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddSingleton<IHostLifetime, NoSignalsLifetime>();
        builder.Services.AddSiloHealth();
        // Started before the silo, and stopped after it.
        if (settings.Collector is { } collector)
            builder.Services.AddHostedService(_ =>
                new TelemetryExport(collector, settings.Name, settings.Clustering.ClusterId));
        builder.UseOrleans(silo => Configure(silo, settings, endpoints));
        return builder.Build();
    }

    private static void Configure(ISiloBuilder silo, SiloSettings settings, SiloEndpoints endpoints)
    {
        silo.Configure<ClusterOptions>(cluster =>
        {
            cluster.ClusterId = settings.Clustering.ClusterId;
            cluster.ServiceId = settings.Clustering.ClusterId;
        });
        silo.Configure<SiloOptions>(options => options.SiloName = settings.Name.Value);
        silo.Configure<GrainDirectoryOptions>(directory => directory.CacheSize = DirectoryCacheSize);
        silo.Configure<EndpointOptions>(options =>
        {
            options.AdvertisedIPAddress = endpoints.Advertised;
            options.SiloPort = settings.Network.SiloPort;
            options.GatewayPort = settings.Network.GatewayPort;
            options.SiloListeningEndpoint = endpoints.Silo;
            options.GatewayListeningEndpoint = endpoints.Gateway;
        });
        silo.AddBackups(_ => settings.Backups);
        silo.UseOrleansRaftSecurity().AddClustering(settings);
        // Short, so that a frame to a host that is gone is soon dropped; but a busy process's first handshake is slow.
        silo.Configure<ConnectionOptions>(connections => connections.OpenConnectionTimeout = TimeSpan.FromSeconds(3));
        silo.AddOrleansRaft(raft => ConfigureStore(raft, settings));
        if (settings is { Storage.Slots: not null, Clustering.Database: { } database })
            silo.AddAdoNetGrainStorage(OrleansRaftOptions.SlotStorage, options =>
            {
                options.Invariant = ClusterDatabase.Invariant;
                options.ConnectionString = database;
            });
    }

    internal static void ConfigureStore(OrleansRaftOptions raft, SiloSettings settings)
    {
        (FormationSettings formation, StorageSettings storage) = (settings.Formation, settings.Storage);
        raft.Nodes = formation.FormsWithAllSlots || formation.FindsNodes ? [] : formation.Nodes;
        raft.FindsNodes = formation.FindsNodes;
        raft.HasDefaultNodes = formation.HasDefaultNodes;
        raft.StoresData = storage.StoresData;
        raft.StopWithin = settings.StopWithin;
        raft.Joins = formation.Joins;
        raft.KeepFormats = formation.KeepsFormats;
        raft.Groups = formation.Groups;
        raft.SplitKeys = formation.SplitKeys;
        raft.Zone = settings.Zone;
        raft.Controller = settings.Controller;
        raft.Engine = storage.Engine;
        raft.DiskEngine = RocksDbEngine.Instance;
        raft.LogSegmentBytes = storage.LogSegmentBytes;
        raft.Replica = raft.Replica with
        {
            SnapshotLogBytes = storage.SnapshotLogBytes,
            MemoryLimitBytes = storage.MemoryLimitBytes,
        };
        raft.Slots = storage.Slots?.Select(slot => new SlotOptions(slot.Name, slot.Zone)).ToArray();
        raft.OpenStorage = storage.Slots is { } slots
            ? new SlotDatabases(slots).OpenAsync
            : (name, context) => OpenFolderAsync(storage, name.Value, context);
    }

    private static async Task<INodeStorage> OpenFolderAsync(StorageSettings storage, string name, StorageContext context)
    {
        string directory = Path.GetFullPath(storage.StoreDirectoryOf(new NodeName(name)));
        INodeStorage opened = await NodeStorage.OpenOwnedAsync(
            new LocalDisk(directory, new LocalDiskOptions { FlushToDisk = storage.FlushToDisk }), context);
        GitIgnore.TryAdd(Path.GetDirectoryName(directory)!, $"/{Path.GetFileName(directory)}/", "/membership.json*");
        return opened;
    }
}
