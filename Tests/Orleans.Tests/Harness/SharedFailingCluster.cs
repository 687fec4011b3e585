using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Three silos in this process, which tests use one after the other. A test may kill silos and stop replicas. The next
/// test starts the killed silos again, and finds the store empty.
/// </summary>
public sealed class SharedFailingCluster : IAsyncLifetime
{
    private readonly RaftTestCluster _cluster = new();

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    /// <summary>Returns the cluster once all its replicas run and its store is empty.</summary>
    public async Task<RaftTestCluster> TakeAsync()
    {
        await _cluster.StartKilledAsync();
        await RaftTestCluster.WaitAsync("all replicas live",
            async () => RaftTestCluster.AreAllLive(await _cluster.Administration.GetStatusAsync()));
        await _cluster.Store.EmptyAsync();
        return _cluster;
    }
}

[CollectionDefinition(nameof(SharedFailingCluster))]
public sealed class SharedFailingClusterDefinition : ICollectionFixture<SharedFailingCluster>;
