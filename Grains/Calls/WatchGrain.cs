using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Grains;

/// <summary>
/// Gives access to the open watches on the silo named by the grain key. This is needed because a client's calls may take
/// any gateway, while its watch stays on one silo.
/// </summary>
[Alias("Orleans.Raft.IWatchGrain")]
internal interface IWatchGrain : IGrainWithStringKey
{
    [Alias("GetChanges"), ResponseTimeout("00:00:07")]
    Task<KvChangePage> GetChanges(KvWatch watch);
}

[StoreGrain("raftwatch")]
[Reentrant, SiloKeyPlacement, GrainDirectory(NoDirectory.Name)]
internal sealed class WatchGrain(SiloStore store) : Grain, IWatchGrain
{
    public Task<KvChangePage> GetChanges(KvWatch watch) => store.Calls.GetChanges(watch);
}
