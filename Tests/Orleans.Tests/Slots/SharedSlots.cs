using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Three silos in this process with three slots in simulated databases, which tests use one after the other. A test may
/// kill silos, and make the databases fail. The next test repairs that, and finds the store empty.
/// </summary>
public sealed class SharedSlots : IAsyncLifetime
{
    private SlotTestCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await SlotTestCluster.StartAsync(silos: 3);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    /// <summary>Returns the cluster once each silo hosts one slot, all replicas run, and the store is empty.</summary>
    internal async Task<SlotTestCluster> TakeAsync()
    {
        foreach (SimulatedDatabase database in _cluster.Databases.Values) database.IsDown = false;
        await _cluster.Silos.StartKilledAsync();
        await _cluster.SettleAsync();
        await _cluster.Silos.Store.EmptyAsync();
        return _cluster;
    }
}

[CollectionDefinition(nameof(SharedSlots))]
public sealed class SharedSlotsDefinition : ICollectionFixture<SharedSlots>;
