using Orleans.Raft.Grains;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;

namespace Orleans.Raft.Orleans.Tests;

internal static class SettingsEffect
{
    /// <summary>What the shared settings make of the store's options, without the cost of a host.</summary>
    public static OrleansRaftOptions ApplyToStore(this SiloSettings settings)
    {
        var store = new OrleansRaftOptions();
        SharedSettings.Apply(settings.Shared, store);
        return store;
    }
}
