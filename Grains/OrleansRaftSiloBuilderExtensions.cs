using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Hosting;

namespace Orleans.Raft.Grains;

/// <summary>Adds the store to a silo.</summary>
public static class OrleansRaftSiloBuilderExtensions
{
    /// <summary>Makes the silo a node of the store that has the silo's name. If <see cref="OrleansRaftOptions.Slots"/>
    /// is set, the silo hosts slots instead.</summary>
    public static ISiloBuilder AddOrleansRaft(this ISiloBuilder builder, Action<OrleansRaftOptions> configure)
    {
        builder.Services.Configure(configure).TryAddSingleton<ExplicitStore>();
        return builder.AddStoreServices();
    }

    /// <summary>Registers the store's services. A second call does nothing.</summary>
    internal static ISiloBuilder AddStoreServices(this ISiloBuilder builder)
    {
        IServiceCollection services = builder.Services;
        if (services.Any(service => service.ServiceType == typeof(SiloNodes))) return builder;
        services.AddOptions<ClusterMembershipOptions>().Configure<IOptions<OrleansRaftOptions>>(TuneMembership);
        ProtectionReport.AddTo(services);
        services.AddSingleton<SiloAddresses>();
        services.AddSingleton<NodePlaces>();
        services.AddSingleton<SiloTransportClient>();
        services.AddSingleton<Departures>();
        services.AddSingleton<SiloVersions>();
        services.AddSingleton<SiloNetwork>();
        services.AddSingleton(s => new SiloNodes(s.GetRequiredService<IOptions<OrleansRaftOptions>>(),
            s.GetRequiredService<ILocalSiloDetails>(),
            s.GetRequiredService<IGrainFactory>(), s.GetRequiredService<SiloNetwork>(),
            s.GetRequiredService<NodePlaces>(), s.GetRequiredService<Departures>(),
            s.GetRequiredService<SiloVersions>(), s.GetRequiredService<ILogger<SiloNode>>()));
        services.AddSingleton<SlotHost>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(s => s.GetRequiredService<SiloNodes>());
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(s => s.GetRequiredService<SlotHost>());
        services.AddTransient<SlotTableStore>();
        services.AddSingleton<SiloStore>();
        services.TryAddSingleton<IKeyValueStore>(s => s.GetRequiredService<SiloStore>().Client);
        services.AddSingleton<SiloRoutes>();
        services.AddGrainDirectory<NoDirectory>(NoDirectory.Name, (_, _) => new NoDirectory());
        builder.AddPlacementDirector<SiloNamePlacement, SiloNamePlacementDirector>();
        builder.AddPlacementDirector<SiloKeyPlacement, SiloKeyPlacementDirector>();
        builder.AddGrainService<SiloTransport>();
        return builder;
    }

    /// <summary>
    /// A slot continues on another silo once Orleans has declared its silo dead. Until then its replicas are missing.
    /// Orleans does that after three failed probes, each of half a second or less. If the silo's process has ended, its
    /// connections are closed, and the three probes take about a second. While a connection looks open, Orleans also
    /// waits until nothing has arrived on it for three times the longest probe. So it takes three seconds if a host is
    /// cut off or without power. A silo that hangs for three seconds is declared dead too, and ends. The application's
    /// own configuration can override these values.
    /// </summary>
    private static void TuneMembership(ClusterMembershipOptions membership, IOptions<OrleansRaftOptions> options)
    {
        if (options.Value.Slots is null) return;
        membership.ProbeTimeout = TimeSpan.FromMilliseconds(500);
        membership.MaxProbeTimeout = TimeSpan.FromSeconds(1);
        membership.NumMissedProbesLimit = 3;
        membership.TableRefreshTimeout = TimeSpan.FromSeconds(5);
    }
}
