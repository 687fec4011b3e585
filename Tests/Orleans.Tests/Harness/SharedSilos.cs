using Orleans.Raft.Client;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Three silo processes with their replicas on disks, which tests use one after the other. A test may kill or stop
/// silos and split groups. The next test starts the missing silos again, and finds the store empty.
/// </summary>
public sealed class SharedSilos : IDisposable
{
    /// <summary>
    /// How long a stopping silo may wait for others to take over its leadership. It exceeds the deadline of a stop
    /// in these tests, so a silo that waits in vain fails <see cref="StopTogetherTests"/> on a machine of any speed.
    /// </summary>
    private static readonly TimeSpan StopWithin = TimeSpan.FromMinutes(10);

    private readonly SiloCluster _silos;

    public SharedSilos() => _silos = new SiloCluster(Folder, "--stop-within", $"{StopWithin.TotalSeconds}");

    /// <summary>Holds the silos' data and logs.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("shared-silos-").FullName;

    /// <summary>Returns the cluster once all its silos run and its store is empty.</summary>
    public async Task<SiloCluster> TakeAsync()
    {
        bool isNew = _silos.IsNew;
        _silos.StartMissing();
        await _silos.ReadyAsync();
        if (isNew) return _silos;
        await using StoreClient client = await StoreClient.ConnectAsync(c => c.UseGatewayHosts(_silos.Gateways));
        await client.Store.EmptyAsync();
        return _silos;
    }

    public void Dispose()
    {
        _silos.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}

[CollectionDefinition(nameof(SharedSilos))]
public sealed class SharedSilosDefinition : ICollectionFixture<SharedSilos>;
