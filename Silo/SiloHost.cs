using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.Server;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Silo;

/// <summary>Builds the host of an application that has the store, and no grains or providers of its own.</summary>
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
        // Started before the silo, and stopped after it.
        if (settings.Own.Collector is { } collector)
            builder.Services.AddHostedService(_ =>
                new TelemetryExport(collector, settings.Name, settings.Own.ClusterId));
        builder.UseOrleans(silo => Configure(silo, settings, endpoints));
        return builder.Build();
    }

    private static void Configure(ISiloBuilder silo, SiloSettings settings, SiloEndpoints endpoints)
    {
        // Resolving the host name again could give another address than the one that the silo listens on.
        settings.Shared.Address = $"{endpoints.Advertised}";
        silo.Services.AddSingleton(Options.Create(settings.Shared));
        silo.Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = settings.Own.ClusterId);
        silo.Configure<SiloOptions>(options => options.SiloName = settings.Name.Value);
        silo.Configure<GrainDirectoryOptions>(directory => directory.CacheSize = DirectoryCacheSize);
        silo.Configure<EndpointOptions>(options =>
        {
            options.AdvertisedIPAddress = endpoints.Advertised;
            options.SiloPort = endpoints.Silo.Port;
            options.GatewayPort = endpoints.Gateway?.Port ?? 0;
            options.SiloListeningEndpoint = endpoints.Silo;
            options.GatewayListeningEndpoint = endpoints.Gateway;
        });
        silo.AddClustering(settings);
        silo.Services.AddSiloCheck(isProgram: true);
        // Short, so that a frame to a host that is gone is soon dropped; but a busy process's first handshake is slow.
        silo.Configure<ConnectionOptions>(connections => connections.OpenConnectionTimeout = TimeSpan.FromSeconds(3));
        // No grain depends on the store, so the start does not wait for it. The gateway and the dashboard then also
        // work in a cluster that cannot serve.
        silo.AddStore((store, _) => PlaceStore(store, settings));
        Surroundings around = DirectoryEvidence.SurroundingsOf(settings);
        silo.Services.AddSingleton(around);
        if (DirectoryEvidence.Find(settings, around) is { } evidence) silo.Services.AddSingleton(evidence);
        if (settings is { Slots: not null, Own.Database: { } database })
            silo.AddAdoNetGrainStorage(OrleansRaftOptions.SlotStorage, options =>
            {
                options.Invariant = ClusterDatabase.Invariant;
                options.ConnectionString = database;
            });
    }

    private static void PlaceStore(OrleansRaftOptions store, SiloSettings settings)
    {
        FormationSettings formation = settings.Formation;
        store.Nodes = formation.FormsWithAllSlots || formation.FindsNodes ? [] : formation.Nodes;
        store.FindsNodes = formation.FindsNodes;
        store.HasDefaultNodes = formation.HasDefaultNodes;
        store.Joins = formation.Joins;
        if (settings.Slots is not { } slots)
        {
            store.OpenStorage = (_, context) => OpenFolderAsync(settings, context);
            return;
        }
        store.Slots = [.. slots.Select(slot => new SlotOptions(slot.Name, slot.Zone))];
        store.OpenStorage = new SlotDatabases(slots).OpenAsync;
        // A slot outlives its silo.
        store.Controller = store.Controller with { SelfRepair = null };
    }

    private static async Task<INodeStorage> OpenFolderAsync(SiloSettings settings, StorageContext context)
    {
        string directory = Path.GetFullPath(settings.StoreDirectory);
        INodeStorage opened = await NodeStorage.OpenOwnedAsync(
            new LocalDisk(directory, new LocalDiskOptions { FlushToDisk = !settings.Own.NoFsync }), context);
        GitIgnore.TryAdd(Path.GetDirectoryName(directory)!, $"/{Path.GetFileName(directory)}/", "/membership.json*");
        return opened;
    }
}
