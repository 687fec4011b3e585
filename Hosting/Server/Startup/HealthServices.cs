using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Registers <see cref="OrleansRaftHealth"/>, and what else operators use on a silo.</summary>
internal static class HealthServices
{
    public static void AddSiloHealth(this IServiceCollection services) => services
        .AddJobRunner()
        .AddSingleton(provider => new OrleansRaftHealth(
            provider.GetService<SeedGroup>(), provider.GetService<SeedList>(), provider.GetService<BackupHealth>(),
            provider.GetService<SiloSecurity>()))
        .AddSingleton<StoreProgress>().AddSingleton<StopSurvey>().AddSingleton<BusyMembership>()
        .AddGrainService<ServingPeer>().QuietGrainService<ServingPeer>().AddSingleton<ServingPeers>()
        .AddSingleton<IOutdatedGrains, OutdatedGrains>()
        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>, LastSave>()
        .AddSingleton(provider => new ClusterName(provider.GetOptions<Configuration.ClusterOptions>().ClusterId))
        .AddSingleton<IStateEditor, Common.RemoteStateEditor>().AddSingleton<IAuditLog, LocalAuditLog>()
        .AddSingleton(provider =>
            new StoreClosure(() => provider.GetRequiredService<StoreHost>().Gate.WhyClosed))
        .AddSingleton<ServingHost>().AddSingleton<IServingHost>(provider => provider.GetRequiredService<ServingHost>())
        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => provider.GetRequiredService<ServingHost>());
}
