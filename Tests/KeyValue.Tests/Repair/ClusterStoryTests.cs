using Orleans.Raft.KeyValue.Tests.Repair;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

using static Orleans.Raft.KeyValue.Tests.PlatformStage;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Tests all that the nodes log above Debug, in simulated time.</summary>
public sealed class ClusterStoryTests
{
    private const string Whole = "Information: The cluster is whole again: every group has all its replicas.";

    private readonly LogLines _log = new();

    [Fact]
    public void A_start_takes_one_line_for_each_node()
    {
        _ = new PlatformStage(nodes: 3, logger: _log);
        string[] lines = Take();
        Assert.Equal(3, lines.Length);
        Assert.Contains("Information: node-2 has formed a new cluster. The nodes are node-1, node-2, node-3.", lines);
    }

    [Fact]
    public void Each_survivor_says_once_that_a_node_is_down_and_once_that_it_is_back()
    {
        StoreCluster cluster = Start(nodes: 3).Cluster;
        cluster.CrashNode(NodeAt(1));
        cluster.RunFor(Seconds(30));
        Assert.Collection(Take().Order(), [.. Enumerable.Range(2, 2).Select(survivor => (Action<string>)(line => Assert.Matches(
            $"^Warning: node-1 is down: it has not answered node-{survivor} for [56] s. 5 of 5 groups lack its replica. "
            + "All keep a majority, so reads and writes continue. No other node can take its replicas", line)))]);

        cluster.StartNode(NodeAt(1));
        cluster.RunFor(Seconds(10));
        string[] lines = Take();
        Assert.Equal(2, lines.Count(line => line.StartsWith("Information: node-1 is back after 3", StringComparison.Ordinal)));
        Assert.Contains(lines, line => line.Contains("node-1 has rejoined its cluster with its data"));
        Assert.Equal(2, lines.Count(line => line == Whole));
        Assert.Equal(5, lines.Length);
        Assert.Equal(0, cluster.Nodes[NodeAt(2)].Control!.Story!.Seen.DegradedGroups);
        Assert.Collection(cluster.Nodes[NodeAt(2)].GetStatus().Events!,
            down => Assert.Equal((NodeAt(1), true, "node-1 went down."), (down.Node, down.IsDown, down.Text)),
            back => Assert.StartsWith("node-1 is back after 3", back.Text));
    }

    [Fact]
    public void A_node_that_was_shut_down_is_no_warning_and_its_rebuild_is_announced_and_followed()
    {
        PlatformStage stage = Start(nodes: 4);
        stage.Stop(NodeAt(1));
        stage.Cluster.RunFor(Seconds(30));
        Assert.Matches(@"^Information: node-1 was shut down\..* If it stays down for 40 s, its replicas are rebuilt",
            Assert.Single(Take().Distinct()));

        stage.Cluster.RunFor(Seconds(40));
        Assert.True(stage.IsWhole);
        Assert.Collection(Take().Distinct(),
            line => Assert.Matches(@"^Information: The \d replicas of node-1 are being rebuilt", line),
            line => Assert.Equal(Whole, line));
    }

    [Fact]
    public void The_last_node_says_that_groups_have_no_majority_and_never_that_writes_continue()
    {
        StoreCluster cluster = Start(nodes: 3).Cluster;
        cluster.CrashNode(NodeAt(1));
        cluster.CrashNode(NodeAt(2));
        cluster.RunFor(Seconds(30));
        string[] lines = Take();
        Assert.Equal(3, lines.Length);
        Assert.DoesNotContain(lines, line => line.Contains("continue"));
        Assert.StartsWith("Error: node-3 reaches no majority of 5 of 5 groups (g0, g1, g2, g3, g4). Reads and writes of "
            + "their keys fail until enough of these nodes are back: node-1, node-2.", lines[^1]);
        Redundancy seen = cluster.Nodes[NodeAt(3)].Control!.Story!.Seen;
        Assert.Equal((2, 5, 5), (seen.DownNodes, seen.DegradedGroups, seen.WithoutMajority.Length));

        cluster.StartNode(NodeAt(1));
        cluster.RunFor(Seconds(20));
        lines = Take();
        Assert.Single(lines, line => line.Contains("Every group has a majority again"));
        Assert.DoesNotContain(Whole, lines);
    }

    [Fact]
    public void Majorities_are_back_only_when_the_last_group_is_recovered()
    {
        StoreCluster cluster = Start(nodes: 3).Cluster;
        cluster.Crash([NodeAt(1), NodeAt(2)]);
        cluster.RunFor(Seconds(30));
        cluster.Recover(First);
        cluster.RunFor(Seconds(10));
        Assert.DoesNotContain(Take(), line => line.Contains("has a majority again"));
        cluster.CrashNode(NodeAt(3));
        cluster.StartNode(NodeAt(3));
        cluster.RunFor(Seconds(10));
        Assert.NotEmpty(cluster.Nodes[NodeAt(3)].Control!.Story!.Seen.WithoutMajority);

        cluster.Recover();
        cluster.RunFor(Seconds(20));
        Assert.Single(Take(), line => line.Contains("has a majority again"));
    }

    [Fact]
    public void A_new_node_is_not_taken_for_one_that_is_down()
    {
        PlatformStage stage = Start(nodes: 3);
        stage.StartEmpty(NodeAt(4));
        stage.Cluster.RunFor(Seconds(10));
        string[] lines = Take();
        Assert.Equal(4, lines.Count(line => line.Contains("node-4 has joined the cluster")));
        Assert.Equal(4, lines.Length);
    }

    [Fact]
    public void A_node_that_has_not_started_is_never_said_to_be_back()
    {
        StoreCluster cluster = Start(nodes: 3).Cluster;
        foreach (int node in (int[])[1, 2, 3]) cluster.CrashNode(NodeAt(node));
        cluster.StartNode(NodeAt(2));
        cluster.RunFor(Seconds(20));
        cluster.StartNode(NodeAt(3));
        cluster.RunFor(Seconds(20));
        // A replica that watches the node only now must not make it look heard.
        cluster.Nodes[NodeAt(2)].Liveness.UnheardFor(NodeAt(1));
        cluster.RunFor(Seconds(10));
        string[] lines = Take();
        Assert.Equal(2, lines.Count(line => line.Contains("node-1 is down")));
        Assert.DoesNotContain(lines, line => line.Contains("is back") || line.Contains("node-1 is up"));

        cluster.StartNode(NodeAt(1));
        cluster.RunFor(Seconds(10));
        Assert.Equal(2, Take().Count(line => line.StartsWith("Information: node-1 is up.", StringComparison.Ordinal)));
        Assert.Collection(cluster.Nodes[NodeAt(3)].GetStatus().Events!,
            down => Assert.Equal("node-1 has not answered since node-3 started.", down.Text),
            up => Assert.StartsWith("node-1 is up. node-3 has waited", up.Text));
    }

    private PlatformStage Start(int nodes)
    {
        var stage = new PlatformStage(nodes, logger: _log);
        Take();
        return stage;
    }

    private string[] Take()
    {
        string[] lines = [.. _log.Lines.Where(line => !line.StartsWith("Debug", StringComparison.Ordinal))];
        _log.Lines.Clear();
        return lines;
    }
}
