using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>
/// Finds a stream provider that lacks the grain storage of its own name, although earlier silos had one. Orleans would
/// look for the subscriptions in <c>PubSubStore</c>, and find none.
/// </summary>
internal sealed class SubscriptionStorages(IServiceCollection registered)
{
    /// <summary>The stream providers without a storage of their own name.</summary>
    private string[] Lacking => field ??= [.. registered
        .Where(service => service.ServiceType.FullName == "Orleans.Streams.IStreamProvider")
        .Select(service => service.ServiceKey).OfType<string>().Where(name => !registered.Has<IGrainStorage>(name))];

    public bool MayLackOne => Lacking is not [];

    /// <summary>
    /// Orleans offers its pub-sub grain on every silo that has its assembly. On one without streams the grain cannot
    /// activate, and its stream would stop.
    /// </summary>
    public static void RemoveUnusableGrain(GrainTypeOptions types, IServiceProviderIsService services) =>
        types.Classes.RemoveWhere(type => type.FullName == "Orleans.Streams.PubSubRendezvousGrain"
            && !services.IsService(type.Assembly.GetType("Orleans.Streams.IStreamQueueBalancer", throwOnError: true)!));

    /// <returns>Null if the silo lacks none.</returns>
    public async Task<string?> FindRefusalAsync(MoveGuard guard, CancellationToken token)
    {
        foreach (string name in Lacking)
        {
            if (await guard.MoveOf(name).FindAsync(token) is not null)
            {
                return $"The subscriptions of the stream provider '{name}' were migrated with the grain storage of that name, "
                    + $"which this silo lacks. Add AddOrleansRaftGrainStorage(\"{name}\").";
            }
            if (await guard.JudgeAsync(new(name, ProviderUse.Own), token) != ProviderRefusal.None)
            {
                return $"The subscriptions of the stream provider '{name}' are in another provider's grain storage of that "
                    + $"name, which this silo lacks. Add that storage and MoveIntoOrleansRaft(\"{name}\"). "
                    + OtherProviders.HowToBeginEmpty(name);
            }
        }
        return null;
    }
}
