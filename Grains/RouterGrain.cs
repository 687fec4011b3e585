using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Grains;

/// <summary>
/// The face of a silo's <see cref="Router"/>: it tells clients which group owns which keys, and the cluster's status.
/// The silo that receives a call answers it.
/// </summary>
[StoreGrain("router")]
[StatelessWorker, Reentrant, GrainDirectory(NoDirectory.Name)]
internal sealed class RouterGrain(Router router, StatusCollector status) : Grain, IRouterGrain
{
    public Task<RoutesMessage> GetRoutes() => Task.FromResult(router.Message);

    public Task<RoutesMessage?> WaitForRoutes(Guid seen) => router.NextAsync(seen);

    public Task<ClusterViewMessage> GetStatus() => status.CollectAsync();
}
