using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Registers clustering through seeds.</summary>
internal static class SeedClustering
{
    /// <summary>A second call does nothing.</summary>
    public static void AddSeedClustering(this IServiceCollection services)
    {
        if (services.Has<SeedGroup>() || services.Has<WithoutSeeds>()) return;
        services.KeepSiloName(_ => true);
        services.AddSingleton(provider => new SeedList(
            provider.GetOptions<OrleansRaftSiloOptions>(), Dns.GetHostName(), HostNames.OfMachine.Resolve));
        services.Complete<EndpointOptions>((endpoints, provider) => provider.GetRequiredService<SeedList>()
            .Complete(endpoints, provider.GetRequiredService<SiloFolder>().LastRun?.Endpoint.Address));
        services.AddSingleton<SeedEpoch>().AddSingleton(CreateGroup);
        services.AddSingleton(provider => new LeavingMembershipTable(
            new SeedMembershipTable(provider.GetRequiredService<SeedGroup>().Store,
                provider.GetOptions<ClusterOptions>().ClusterId,
                provider.GetRequiredService<SeedEpoch>().FirstTableVersion),
            provider.GetRequiredService<ILogger<SeedLifecycle>>()));
        services.AddMembership(provider => provider.GetRequiredService<LeavingMembershipTable>(),
            SeedEntrance.UnheardLimit);
        services.AddSingleton<LoneSilo>().AddSingleton<SeedEntrance>().AddSingleton<ILinkPort, SeedLinkPort>();
        services.AddSingleton<SeedRecords>().AddSingleton<ISeedRecords>(p => p.GetRequiredService<SeedRecords>());
        EnteringLifetime.Wrap(services);
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, SeedLifecycle>();
        services.AddGrainService<SiloGreeting>().QuietGrainService<SiloGreeting>().AddSingleton<SiloGreeter>();
        services.AddLateServices();
        SiloEnd.AddTo(services);
        services.AddSingleton(provider =>
            new StorageFailures(() => [provider.GetRequiredService<SeedGroup>().StorageFailure]));
        ProbeTuning.AddTo(services, ProbeTuning.Seeds);
        services.AddHealthChecks().AddCheck<SeedHealthCheck>("orleans-raft-seeds", tags: ["live", "ready"]);
    }

    private static SeedGroup CreateGroup(IServiceProvider services)
    {
        SeedList list = services.GetRequiredService<SeedList>();
        SeedEpoch epoch = services.GetRequiredService<SeedEpoch>();
        EndpointOptions endpoints = services.GetOptions<EndpointOptions>();
        string name = services.GetOptions<SiloOptions>().SiloName;
        (HostAddress[] seeds, SeedSettings? own) = list.Place(endpoints, name, epoch.Directory);
        return new SeedGroup(services.GetOptions<ClusterOptions>().ClusterId, seeds,
            own is null ? null : own with { Epoch = epoch.Number }, services.GetRequiredService<ILogger<SeedGroup>>(),
            services.GetRequiredService<SiloSecurity>().Tls, list.FindSharedName(name, endpoints.AdvertisedIPAddress));
    }
}
