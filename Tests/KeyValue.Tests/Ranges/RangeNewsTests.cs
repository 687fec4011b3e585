using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Ranges;

/// <summary>Callers can wait for a change of a node's range map.</summary>
public sealed class RangeNewsTests
{
    [Fact]
    public void Waiting_for_a_new_map_ends_exactly_when_the_map_changes()
    {
        StoreCluster cluster = StoreCluster.Start();
        cluster.Put(cluster.CreateClient(), "a", "1");
        StoreNode node = cluster.Nodes[cluster.Leader()];
        RangeMap before = node.Ranges;
        Running<bool> waiting = cluster.Begin(() => node.WaitForRangesAsync(before));
        cluster.RunFor(Seconds(5));
        Assert.False(waiting.HasEnded);
        // A descriptor that the node already knows does not change the map.
        node.Learn(before.Groups[0]);
        cluster.RunFor(Seconds(1));
        Assert.False(waiting.HasEnded);
        SplitClusterTests.Split(cluster, First, "m", SplitClusterTests.Second);
        cluster.RunFor(Seconds(0.1));
        Assert.True(waiting.HasEnded);
        Assert.Equal(2, node.Ranges.Groups.Count);
        Assert.True(node.WaitForRangesAsync(before).IsCompleted);
        Assert.False(node.WaitForRangesAsync(node.Ranges).IsCompleted);
    }
}
