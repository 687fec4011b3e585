using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Metadata;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Hosting;

namespace Orleans.Hosting;

/// <summary>Adds the store to a silo.</summary>
public static class OrleansRaftSiloBuilderExtensions
{
    /// <summary>
    /// Makes the silo a node of the store, under the silo's name. If <see cref="OrleansRaftOptions.Slots"/> is set, the
    /// silo hosts slots instead.
    /// </summary>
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
        ProbeTuning.AddTo(services);
        RealTimers.AddTo(services);
        ProtectionReport.AddTo(services);
        services.TryAddSingleton<IStoreHost>(s => s.GetRequiredService<ProtectionReport>());
        SiloEnd.AddTo(services);
        services.AddSingleton(s => new StorageFailures(() =>
            s.GetRequiredService<SiloNodes>().Hosted.Select(node => node.Store?.Storage.Failure)));
        services.AddSingleton<SiloAddresses>();
        services.AddSingleton<NodePlaces>();
        services.AddSingleton<SiloTransportClient>();
        services.AddSingleton<Departures>();
        services.AddSingleton<SiloVersions>();
        services.AddSingleton<SiloNetwork>().AddSingleton<DirectLinks>().AddSingleton<LinkHost>();
        services.AddSingleton<SiloSurroundings>();
        services.AddSingleton(s => new SiloNodes(s.GetRequiredService<IOptions<OrleansRaftOptions>>(),
            s.GetRequiredService<ILocalSiloDetails>(),
            s.GetRequiredService<IGrainFactory>(), s.GetRequiredService<SiloNetwork>(),
            s.GetRequiredService<NodePlaces>(), s.GetRequiredService<Departures>(),
            s.GetRequiredService<SiloSurroundings>(), s.GetRequiredService<SiloEnd>(),
            s.GetRequiredService<IStoreHost>(), s.GetRequiredService<ILogger<SiloNode>>()));
        services.AddSingleton<SlotHost>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(s => s.GetRequiredService<SiloNodes>());
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(s => s.GetRequiredService<SlotHost>());
        services.TryAddSingleton<ManifestArrival>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, GrainTypeCheck>();
        services.AddTransient<SlotTableStore>();
        services.AddSingleton<SiloStore>().AddSingleton<GatewayIsolation>();
        services.AddSingleton<CallFilters>().AddSingleton<IGrainPropertiesProvider>(new CallFilters.Announcer(services));
        services.TryAddSingleton<IKeyValueStore>(s => s.GetRequiredService<SiloStore>().Client.ForApplications());
        services.AddSingleton(s =>
            new TransactTimeout(s.GetRequiredService<SiloStore>().Client.Options.BoundedTimeout));
        services.AddSingleton<AuditLog>().AddSingleton<GatewayClients>().AddSingleton(s =>
            new AdministrationAudit(s.GetRequiredService<AuditLog>(), s.GetRequiredService<GatewayClients>(),
                TimeProvider.System));
        services.TryAddSingleton<IClusterAdministration>(s => new AuditedAdministration(
            s.GetRequiredService<SiloStore>().Administration, s.GetRequiredService<AdministrationAudit>()));
        services.AddSingleton<Router>().AddSingleton<PeerChannel>().AddSingleton<StatusCollector>();
        services.AddSingleton<OldSiloGuard>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, OldSiloEviction>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, StoreGuest>();
        services.AddGrainDirectory<NoDirectory>(NoDirectory.Name, (_, _) => new NoDirectory());
        builder.AddPlacementDirector<SiloNamePlacement, SiloNamePlacementDirector>();
        builder.AddPlacementDirector<SiloKeyPlacement, SiloKeyPlacementDirector>();
        builder.AddGrainService<SiloTransport>().Services.QuietGrainService<SiloTransport>();
        return builder;
    }
}
