using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>Registers <see cref="OrleansRaftHealth"/>, and what else operators use on a silo.</summary>
internal static class HealthServices
{
    public static void AddSiloHealth(this IServiceCollection services) => services
        .AddJobRunner()
        .AddSingleton<IConfigureOptions<OrleansRaftOptions>>(provider => new ConfigureOptions<OrleansRaftOptions>(
            store => store.Jobs = provider.GetRequiredService<JobBoard>().List))
        .AddSingleton(provider => new OrleansRaftHealth(
            provider.GetService<SeedGroup>(), provider.GetService<SeedList>(), provider.GetService<BackupHealth>()))
        .AddSingleton<StoreProgress>()
        .AddSingleton<IStateEditor, Client.RemoteStateEditor>()
        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>, StoreHandOff>()
        .AddHealthChecks().AddCheck<CaughtUpCheck>("orleans-raft-caught-up", tags: ["ready"]);

    /// <summary>Passes the store to the health service once Orleans has created it. A probe must not create the store:
    /// that would fix the silo's address before the silo has read the membership table.</summary>
    private sealed class StoreHandOff(OrleansRaftHealth health, StoreProgress store)
        : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle) => health.Follow(store);
    }
}
