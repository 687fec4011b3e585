using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>An embedded cluster that tests use one after the other. A test may kill and isolate nodes.</summary>
public sealed class SharedEmbeddedCluster : IAsyncLifetime
{
    private readonly TemporaryCluster _temporary = new();

    public Task InitializeAsync() => _temporary.StartAsync();

    public async Task DisposeAsync() => await _temporary.DisposeAsync();

    /// <summary>Returns the cluster once all its nodes are up and connected, and its store is empty.</summary>
    public async Task<ShellHost> TakeAsync()
    {
        EmbeddedCluster cluster = _temporary.Cluster;
        await cluster.HealAsync();
        foreach (NodeStatus node in (await cluster.GetStatusAsync()).Nodes.Where(node => !node.IsUp))
            await cluster.StartAsync(node.Node);
        await cluster.WaitForLeadersAsync();
        await cluster.Client.EmptyAsync();
        return _temporary.Host;
    }
}
