using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Registers what a silo does with its secret while it runs.</summary>
internal static class SecretServices
{
    public static void AddSecretKeeper(this IServiceCollection services) => services
        .AddGrainService<SecretPeer>().QuietGrainService<SecretPeer>().AddSingleton<SecretPeers>()
        .AddSingleton(provider => ActivatorUtilities.CreateInstance<SecretKeeper>(provider, TimeProvider.System))
        .AddSingleton<Job>(provider => provider.GetRequiredService<SecretKeeper>())
        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => provider.GetRequiredService<SecretKeeper>())
        .AddSingleton<ISecretRollout>(provider => provider.GetRequiredService<SecretKeeper>())
        .AddSingleton<IAccessAdministration, AccessAdministration>()
        .AddJobRunner();
}
