using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Rows on disk and the log agree after a crash at any moment.</summary>
public sealed class CheckpointTests
{
    private readonly FaultPoints _faults;

    public CheckpointTests()
    {
    }

    internal CheckpointTests(FaultPoints faults) => _faults = faults;

    [Fact]
    public void Rows_whose_log_was_cut_survive_a_power_failure()
    {
        var stage = new EngineStage(nodes: 1, _faults);
        foreach (string value in new[] { "old", "new" })
        {
            stage.Put("a", value);
            stage.Checkpoint(stage.FirstNode);
        }
        Assert.Equal(0, stage.Cluster.ReplicaOn(stage.FirstNode).LogBytes);
        stage.Restart(stage.FirstNode);
        Assert.Equal("new", stage.Cluster.Get(stage.Client, "a"));
    }

    [Fact]
    public void An_entry_is_applied_once_wherever_a_checkpoint_is_interrupted()
    {
        for (int operations = 0; operations < 14; operations++)
        {
            var stage = new EngineStage(nodes: 1, _faults);
            stage.Put("a", "x");
            stage.Checkpoint(stage.FirstNode);
            stage.Cluster.Run(() => stage.Client.AppendAsync("a"u8.ToArray(), "y"u8.ToArray()));
            stage.Cluster.Disks[stage.FirstNode].PowerOffAfter(operations);
            stage.Checkpoint(stage.FirstNode);
            stage.Restart(stage.FirstNode);
            string? value = stage.Cluster.Get(stage.Client, "a");
            Assert.True(value == "xy", $"the row holds '{value}'");
        }
    }

    [Fact]
    public void A_checkpoint_waits_until_its_last_entry_is_in_the_replica_s_own_log()
    {
        var stage = new EngineStage(nodes: 3, _faults);
        NodeName leader = stage.Cluster.Leader();
        stage.Put("a", "old");
        stage.Checkpoint(leader);
        stage.Cluster.Disks[leader].HangFlushes("log");
        stage.Put("a", "new");
        stage.BeginCheckpoint(leader);
        stage.Cluster.RunFor(Seconds(0.2));
        stage.Restart(leader);
        Assert.Equal("new", stage.Cluster.Get(stage.Client, "a"));
    }

    [Fact]
    public void The_rows_of_a_replica_that_opens_slowly_are_kept()
    {
        var stage = new EngineStage(nodes: 1, _faults);
        stage.Put("a", "kept");
        stage.Checkpoint(stage.FirstNode);
        stage.Cluster.Disks[stage.FirstNode].Latency = operation => operation.Path.Contains("snapshots")
            ? new ValueTask(stage.Cluster.Time.AfterAsync(Seconds(1)))
            : default;
        stage.Restart(stage.FirstNode);
        Assert.Equal("kept", stage.Cluster.Get(stage.Client, "a"));
    }

    [Fact]
    public void The_changes_of_a_checkpoint_that_found_no_room_go_into_the_next()
    {
        var stage = new EngineStage(nodes: 1);
        stage.Put("a", "1");
        stage.Cluster.Disks[stage.FirstNode].FailNext(DiskOperationKind.Write, "rows", DiskFailure.Full);
        stage.Checkpoint(stage.FirstNode);
        Assert.NotNull(stage.Cluster.ReplicaOn(stage.FirstNode).SnapshotProblem);
        stage.Cluster.RunFor(Seconds(2));
        stage.Put("b", "2");
        stage.Checkpoint(stage.FirstNode);
        stage.Restart(stage.FirstNode);
        Assert.Equal(("1", "2"), (stage.Cluster.Get(stage.Client, "a"), stage.Cluster.Get(stage.Client, "b")));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void An_installation_that_is_interrupted_anywhere_leaves_no_rows_behind()
    {
        var stage = new EngineStage(nodes: 3);
        (NodeName leader, NodeName behind) = (stage.Cluster.Leader(), stage.Cluster.Followers()[0]);
        for (int operations = 4; operations < 36; operations += 2)
        {
            stage.Cluster.CrashNode(behind);
            // The installation needs more than one batch.
            for (int i = 0; i < 3; i++) stage.Put($"key-{i}", new string((char)('A' + operations), 800_000));
            stage.CutLog(leader);
            stage.Cluster.Disks[behind].PowerOffAfter(operations);
            stage.Cluster.StartNode(behind);
            stage.Cluster.RunFor(Seconds(1));
            stage.Restart(behind, CrashLoss.Random);
            stage.Cluster.WaitForEqualReplicas();
        }
        stage.Cluster.RunUntil(() => stage.EngineOn(behind).Count == stage.EngineOn(leader).Count, Seconds(10),
            "only one copy of the rows is left");
    }

    [Fact]
    public void An_installed_snapshot_survives_a_power_failure()
    {
        var stage = new EngineStage(nodes: 3, _faults);
        (NodeName leader, NodeName behind) = (stage.Cluster.Leader(), stage.Cluster.Followers()[0]);
        stage.Cluster.CrashNode(behind);
        stage.Put("a", "1");
        stage.CutLog(leader);
        stage.Cluster.StartNode(behind);
        stage.Cluster.WaitForEqualReplicas();
        stage.Restart(behind);
        stage.Cluster.WaitForEqualReplicas();
    }

    [Fact]
    public void Files_of_an_interrupted_installation_never_join_a_later_state()
    {
        var stage = new EngineStage(nodes: 3, _faults);
        (NodeName leader, NodeName behind) = (stage.Cluster.Leader(), stage.Cluster.Followers()[0]);
        stage.Cluster.CrashNode(behind);
        for (int i = 0; i < 10; i++) stage.Put($"k{i}", new string('x', 500));
        stage.CutLog(leader);
        stage.Cluster.EngineOf(behind).Latency = () => stage.Cluster.Time.AfterAsync(Seconds(0.3));
        stage.Cluster.StartNode(behind);
        stage.Cluster.RunUntil(() => stage.Cluster.EngineOf(behind).Files > 0, Seconds(20), "a file is ingested");
        stage.Cluster.CrashNode(behind, CrashLoss.Everything);

        stage.Cluster.RunUntil(() => stage.Cluster.ReplicaOn(leader).Snapshots.Sender.IsIdle, Seconds(60), "the leader gives up");
        stage.Cluster.Run(() => stage.Client.DeleteAsync("k0"));
        stage.CutLog(leader);
        stage.Restart(behind);
        stage.Cluster.WaitForEqualReplicas();
        Assert.False(stage.Cluster.ReplicaOn(behind).State.Rows.FindSummary(default, "k0"u8) is not null, "the row has returned");
    }

    [Fact]
    public void A_snapshot_is_read_once_and_several_of_its_chunks_are_in_flight()
    {
        var stage = new EngineStage(nodes: 3, change: options => options with { Replica = new() { SnapshotChunkBytes = 1024 } });
        (NodeName leader, NodeName behind) = (stage.Cluster.Leader(), stage.Cluster.Followers()[0]);
        stage.Cluster.CrashNode(behind);
        for (int i = 0; i < 40; i++) stage.Put($"k{i}", new string('x', 1000));
        stage.CutLog(leader);
        stage.Cluster.Network.Faults = new NetworkFaults { Delay = (Seconds(0.05), Seconds(0.05)) };
        long steps = stage.EngineOn(leader).CursorSteps;
        stage.Cluster.StartNode(behind);
        stage.Cluster.RunUntil(() => !stage.Cluster.ReplicaOn(leader).Snapshots.Sender.IsIdle, Seconds(20), "the transfer begins");
        TimeSpan began = stage.Cluster.Time.Now;
        stage.Cluster.RunUntil(() => stage.Cluster.ReplicaOn(leader).Snapshots.Sender.IsIdle, Seconds(20), "it has ended");

        // One chunk at a time would take 41 round trips of 0.1 s.
        Assert.InRange(stage.Cluster.Time.Now - began, Seconds(0.5), Seconds(1.5));
        Assert.InRange(stage.EngineOn(leader).CursorSteps - steps, 40, 50);
        stage.Cluster.WaitForEqualReplicas();
    }

    [Fact]
    public void A_deleted_row_stays_deleted_after_a_restart()
    {
        var stage = new EngineStage(nodes: 1, _faults);
        stage.Put("a", "1");
        stage.Checkpoint(stage.FirstNode);
        stage.Cluster.Run(async () =>
        {
            await stage.Client.DeleteAsync("a"u8.ToArray());
            return true;
        });
        stage.Checkpoint(stage.FirstNode);
        string? failure = stage.Cluster.ReplicaOn(stage.FirstNode).StopReason;
        Assert.True(failure is null, failure);
        stage.Restart(stage.FirstNode);
        Assert.True(stage.Cluster.Get(stage.Client, "a") is null, "the row has returned");
    }

    [Fact]
    public void A_checkpoint_does_not_wait_for_another_group_s_installation()
    {
        var stage = new EngineStage(nodes: 1, _faults, change: options => options with { Groups = 2 });
        stage.Put("!", "1");
        StoreNode node = stage.Cluster.Nodes[stage.FirstNode];
        Replica other = node.Find(new GroupId(2))!;
        var unfinished =
            new DiskInstallation(node.States.Engine!, other.Storage, default, lengthBytes: 0, new StoreLimits());
        stage.Checkpoint(stage.FirstNode);
        Assert.Equal(0, stage.Cluster.ReplicaOn(stage.FirstNode).LogBytes);
        Assert.True(unfinished.DisposeAsync().AsTask().IsCompletedSuccessfully);
    }

    [Fact]
    public void A_row_whose_deadline_was_removed_stays_after_a_split_during_a_checkpoint()
    {
        var stage = new EngineStage(nodes: 1);
        (StoreCluster cluster, NodeName node) = (stage.Cluster, stage.FirstNode);
        stage.Put("a", "1");
        stage.Checkpoint(node);
        cluster.Run(() =>
            stage.Client.Transaction().Put("x", "brief", Seconds(9)).Put("y", "1", Seconds(8)).CommitAsync());
        cluster.Disks[node].HangFlushes("snapshots");
        stage.BeginCheckpoint(node);
        cluster.RunFor(Seconds(0.1));
        stage.Put("x", "lasting");
        cluster.Run(() => cluster.ReplicaOn(node).SplitAsync("m"u8.ToArray(), new GroupId(2)));
        cluster.Disks[node].ReleaseFlushes();
        cluster.RunFor(Seconds(12));
        Assert.Equal(("lasting", null), (cluster.Get(stage.Client, "x"), cluster.Get(stage.Client, "y")));
    }

    [Fact]
    public void A_stalled_checkpoint_causes_no_election()
    {
        var stage = new EngineStage(nodes: 3, _faults);
        stage.Put("a", "1");
        NodeName leader = stage.Cluster.Leader();
        Term term = stage.Cluster.ReplicaOn(leader).Status.Term;
        stage.Cluster.EngineOf(leader).Latency = () => stage.Cluster.Time.AfterAsync(Seconds(3));
        stage.Checkpoint(leader);
        Assert.True(stage.Cluster.Names.All(node => stage.Cluster.ReplicaOn(node).Status.Term == term),
            "a stalled checkpoint caused an election");
    }

    [Fact]
    public void Many_saved_rows_expire_together_without_a_read_in_a_turn_and_without_all_their_keys_in_memory()
    {
        const int Rows = 5 * RowExpiry.MostRows;
        var stage = new EngineStage(nodes: 1, change: options => options with { RowCacheBytes = 2 << 20 });
        stage.Cluster.Run(() => stage.Client.BatchAsync([.. Enumerable.Range(0, Rows).Select(row =>
            new WriteOperation(BitConverter.GetBytes(row), [1]) { TimeToLive = Seconds(5) })]));
        stage.Checkpoint(stage.FirstNode);
        Replica replica = stage.Cluster.ReplicaOn(stage.FirstNode);
        Assert.Equal(Rows, replica.State.Rows.Count);

        long mostBytes = 0;
        stage.Cluster.EngineOf(stage.FirstNode).Latency = () =>
        {
            mostBytes = Math.Max(mostBytes, replica.State.Rows.MemoryBytes - replica.State.Rows.OnDisk!.UnsavedBytes);
            return Task.CompletedTask;
        };
        stage.Cluster.RunUntil(() => replica.State.Rows.Count == 0, Seconds(20), "the rows have expired");

        Assert.Equal(0, stage.Cluster.Nodes[stage.FirstNode].States.Engine!.Unfetched);
        Assert.InRange(mostBytes, 1, 2 * RowExpiry.MostRows * 108);
    }

    [Fact]
    public void A_slow_engine_delays_calls_but_causes_no_election()
    {
        var stage = new EngineStage(nodes: 3, change: options => options with { RowCacheBytes = 1 << 20 });
        stage.Put("a", "1");
        stage.Cluster.WaitForEqualReplicas();
        foreach (NodeName node in stage.Cluster.Names)
        {
            stage.Checkpoint(node);
            stage.Cluster.EngineOf(node).HasFilters = false;
            stage.Cluster.EngineOf(node).Latency = () => stage.Cluster.Time.AfterAsync(Seconds(2));
        }
        Replica leader = stage.Cluster.ReplicaOn(stage.Cluster.Leader());
        (Term term, TimeSpan start) = (leader.Status.Term, stage.Cluster.Time.Now);

        stage.Put("b", "2");
        Assert.Null(stage.Cluster.Get(stage.Client, "c"));

        Assert.True(stage.Cluster.Time.Now - start >= Seconds(4));
        Assert.Equal((term, "leader"), (leader.Status.Term, leader.Status.Role));
        Assert.All(stage.Cluster.Nodes.Values, node => Assert.Equal(0, node.States.Engine!.Unfetched));
    }
}
