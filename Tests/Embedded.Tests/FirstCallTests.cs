using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Embedded.Tests;

public sealed class FirstCallTests
{
    [Fact]
    public async Task A_new_store_knows_its_nodes_versions_when_its_start_returns()
    {
        await using var temporary = new TemporaryCluster();
        await using EmbeddedCluster cluster = await EmbeddedCluster.StartAsync(
            new EmbeddedOptions { DataDirectory = temporary.Directory, LogSegmentBytes = 1 << 20 });
        StoreRoutes? routes = await cluster.GetRoutesAsync();
        Assert.True(routes!.Ranges.Level > 0);
    }
}
