using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Groups on disk may grow larger than those in memory, and can still be copied under load.</summary>
public sealed class LargeGroupTests
{
    [Fact]
    public void Groups_split_at_the_larger_size_only_while_no_node_keeps_its_rows_in_memory()
    {
        var stage = new EngineStage(nodes: 3, change: options => options with
        {
            Controller = new ControllerOptions(),
        });
        Assert.True(AreAllOnDisk());

        NodeName other = stage.Cluster.Names.First(node => node != stage.Cluster.Leader(GroupId.Meta));
        stage.Cluster.CrashNode(other);
        Assert.True(AreAllOnDisk());

        stage.Engine = StoreEngine.Memory;
        stage.Restart(other);
        Assert.False(AreAllOnDisk());
        Assert.NotEqual(other, stage.Cluster.Leader(GroupId.Meta));

        bool AreAllOnDisk()
        {
            stage.Cluster.RunFor(Seconds(2));
            ClusterController controller = stage.Cluster.Nodes[stage.Cluster.Leader(GroupId.Meta)].Control!.Controller;
            return controller.AreAllOnDisk(controller.Registry!);
        }
    }

    [Theory]
    [InlineData(1, 3, 256)]
    [InlineData(12, 3, 1024)]
    [InlineData(12, 12, 256)]
    [InlineData(1024, 24, 2048)]
    public void The_size_of_a_split_grows_with_the_store_unless_it_is_set(long gibibytes, int nodes, long mebibytes)
    {
        Assert.Equal(mebibytes << 20, new PlacementOptions().OnDisk(gibibytes << 30, nodes).SplitBytes);
        Assert.Equal(1000, new PlacementOptions { SplitBytes = 1000 }.OnDisk(gibibytes << 30, nodes).SplitBytes);
        Assert.Equal((Math.Max(4, nodes / 2), 4),
            (new PlacementOptions().ForNodes(nodes).MaxMoves, new PlacementOptions { MaxMoves = 4 }.ForNodes(nodes).MaxMoves));
    }

    [Fact]
    public void A_split_size_that_is_set_applies_to_both_engines()
    {
        var unset = new PlacementOptions();
        Assert.Equal((64 << 20, 256 << 20), (unset.SplitBytes, unset.OnDisk().SplitBytes));
        Assert.Equal(64 << 20, (unset with { SplitBytes = 64 << 20 }).OnDisk().SplitBytes);
    }

    [Theory]
    [InlineData(256 << 20)]
    // What is written during the copy exceeds this limit.
    [InlineData(64 << 10)]
    public void A_follower_needs_only_one_snapshot_although_its_leader_takes_checkpoints_while_sending_it(int nodeLogBytes)
    {
        const int Rows = 400;
        string value = new('x', 1000);
        var stage = new EngineStage(nodes: 3, change: options => options with
        {
            Replica = new ReplicaOptions
            {
                NodeLogBytes = nodeLogBytes,
                SnapshotLogBytes = 4096,
                SnapshotChunkBytes = 1024,
                SnapshotBytesPerSecond = 64 << 10,
            },
        });
        NodeName behind = stage.Cluster.Followers()[0];
        stage.Cluster.Isolate(behind);
        for (int row = 0; row < Rows; row++) stage.Put($"k{row}", value);
        stage.Cluster.Network.Heal();

        for (int write = 0; write < 400; write++)
        {
            stage.Put("k0", value);
            stage.Cluster.RunFor(TimeSpan.FromMilliseconds(50));
        }

        stage.Cluster.WaitForEqualReplicas();
        Assert.InRange(stage.Cluster.Nodes[behind].Counters[StoreCount.SnapshotReceivedBytes],
            Rows * value.Length, 3 * Rows * value.Length / 2);
    }

    [Fact]
    public void A_follower_whose_engine_stalls_still_needs_only_one_snapshot()
    {
        const int Rows = 10;
        string value = new('x', 100_000);
        var stage = new EngineStage(nodes: 3);
        NodeName behind = stage.Cluster.Followers()[0];
        stage.Cluster.Isolate(behind);
        for (int row = 0; row < Rows; row++) stage.Put($"k{row}", value);
        stage.CutLog(stage.Cluster.Leader());
        stage.Cluster.EngineOf(behind).Latency = () => stage.Cluster.Time.AfterAsync(Seconds(15));
        stage.Cluster.Network.Heal();
        SnapshotSender sender = stage.Cluster.ReplicaOn(stage.Cluster.Leader()).Snapshots.Sender;

        stage.Cluster.RunUntil(() => !sender.IsIdle, Seconds(10), "the transfer has begun");
        stage.Cluster.RunUntil(() => sender.IsIdle, Seconds(300), "the transfer has ended");
        Assert.Equal(Rows, stage.Cluster.ReplicaOn(behind).State.KeyCount);
        Assert.InRange(stage.Cluster.Nodes[behind].Counters[StoreCount.SnapshotReceivedBytes],
            Rows * value.Length, 11 * Rows * value.Length / 10);
    }

    [Fact]
    public void A_follower_does_not_skip_a_split_whose_new_group_needs_it_for_its_first_majority()
    {
        var stage = new EngineStage(nodes: 3);
        StoreCluster cluster = stage.Cluster;
        (NodeName leader, NodeName other, NodeName behind) =
            (cluster.Leader(), cluster.Followers()[0], cluster.Followers()[1]);
        cluster.Isolate(behind);
        foreach (string key in new[] { "a", "z" }) stage.Put(key, "v");
        cluster.RunFor(Seconds(0.5));
        stage.CutLog(other);
        var child = new GroupId(2);
        cluster.Begin(() => cluster.ReplicaOn(leader).SplitAsync(Bytes.Of("m"), child, rangeVersion: 1));
        cluster.RunUntil(() => cluster.Nodes[other].FindOwn(child) is not null, Seconds(5), "the split is applied");
        cluster.CrashNode(leader);
        cluster.Network.Heal();

        cluster.RunUntil(() => cluster.Nodes[behind].Find(child) is { State.KeyCount: 1, Status.Applied.Value: > 0 },
            Seconds(30), "the new group has committed an entry");
        Assert.True(cluster.Nodes[behind].Counters[StoreCount.SnapshotReceivedBytes] > 0);
    }

    [Fact]
    public void A_restarted_node_gets_no_leaders_until_it_has_applied_its_logs()
    {
        var stage = new EngineStage(nodes: 3,
            change: options => options with { Groups = 3, Controller = new ControllerOptions() });
        StoreCluster cluster = stage.Cluster;
        byte[][] keys = [[1], [80], [200]];
        // Only a replica with a checkpoint has to read its rows.
        WriteAll();
        cluster.RunFor(Seconds(1));
        foreach (Replica replica in Replicas())
            cluster.Run(() => replica.AskAsync<bool>(asked => asked.Snapshots.Taking.TryTake()));
        cluster.RunFor(Seconds(1));
        cluster.CrashNode(stage.FirstNode);
        for (int round = 0; round < 40; round++) WriteAll();
        var slow = new TaskCompletionSource();
        cluster.EngineOf(stage.FirstNode).Latency = () => Replicas().Length == 3 ? slow.Task : Task.CompletedTask;
        cluster.StartNode(stage.FirstNode);

        cluster.RunFor(Seconds(10));
        Assert.All(Replicas(), replica => Assert.Equal((true, "follower"), (replica.IsFarBehind, replica.Status.Role)));
        slow.SetResult();
        cluster.RunUntil(() => Replicas().Any(replica => replica.Status.Role == "leader"), Seconds(10), "it leads");

        Replica[] Replicas() => [.. (cluster.Nodes.GetValueOrDefault(stage.FirstNode)?.Replicas ?? [])
            .Where(replica => replica.Group != GroupId.Meta)];

        void WriteAll()
        {
            foreach (byte[] key in keys) cluster.Run(async () => await stage.Client.PutAsync(key, key));
        }
    }
}
