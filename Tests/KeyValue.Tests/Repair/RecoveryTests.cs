using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.KeyValue.Tests.Transactions;
using Orleans.Raft.KeyValue.Tests.Watches;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Repair;

public sealed class RecoveryTests
{
    private static readonly NodeName Survivor = new("node-3");
    private static readonly NodeName[] Lost = [new("node-1"), new("node-2")];

    [Theory]
    [InlineData(SimulatedStorage.Disks, false)]
    [InlineData(SimulatedStorage.Disks, true)]
    [InlineData(SimulatedStorage.Databases, true)]
    public void The_last_of_three_nodes_continues_and_new_nodes_restore_full_replication(
        SimulatedStorage storage, bool restarts)
    {
        StoreCluster cluster = Start(storage: storage);
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "z", "early");
        // The survivor has this entry, but never hears that it is committed.
        cluster.CrashNode(Lost[1]);
        cluster.Put(client, "A", "last");
        cluster.CrashNode(Lost[0]);
        if (restarts) Restart(cluster);

        Assert.Contains("g1 goes on from node-3, which has 1 keys", cluster.Recover());
        cluster.Refill(Lost);
        cluster.CrashNode(Survivor);
        Assert.Equal(("last", "early"), (cluster.Get(client, "A"), cluster.Get(client, "z")));
    }

    [Fact]
    public void A_recovered_store_grants_no_lock_for_a_lease()
    {
        StoreCluster cluster = Start();
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "z", "early");
        cluster.RunFor(Seconds(100));
        cluster.Crash(Lost);

        cluster.Recover();

        Assert.InRange(FindWait(), Seconds(50), Seconds(60));
        cluster.RunFor(Seconds(61));
        Assert.Equal(TimeSpan.Zero, FindWait());

        TimeSpan FindWait() => cluster.Run(() => RestoreEnd.FindWaitAsync(client, Seconds(60), default));
    }

    [Fact]
    public void A_watcher_starts_again_after_a_recovery_has_taken_a_change_back()
    {
        StoreCluster cluster = Start();
        KvClient client = cluster.CreateClient();
        var observer = new Observer(cluster, client, KeyRange.Prefix("A"));
        cluster.RunFor(Seconds(1));
        cluster.CrashNode(Survivor);
        cluster.Put(client, "A", "lost");
        cluster.RunUntil(() => observer.Told is ["A=lost"], Seconds(20), "the watcher has seen the write");
        cluster.Crash(Lost);
        cluster.StartNode(Survivor);

        cluster.Recover();
        Assert.Null(cluster.Get(client, "A"));
        var resumed = new Observer(cluster, client, KeyRange.Prefix("A"), observer.Changes[1].Token);
        cluster.RunUntil(() => observer.Changes[^1].Kind == ChangeKind.Start
            && resumed.Changes is [{ Kind: ChangeKind.Start }], Seconds(20), "both watchers have started again");
    }

    [Fact]
    public void Planning_a_recovery_changes_nothing_and_consent_applies_only_to_that_plan()
    {
        StoreCluster cluster = Start();
        KvClient client = cluster.CreateClient();
        cluster.Crash(Lost);
        RecoveryPlan plan = cluster.Plan(First);
        Assert.Contains("Without a majority as well: g2, g0.", plan.Lines[^1]);
        Assert.Contains("has changed", cluster.Follow(new RecoverRequest(null, plan.Consent)).Text);

        cluster.StartNode(Lost[0]);
        cluster.Put(client, "A", "1");
        Assert.Empty(cluster.Nodes[Survivor].Formation.Expelled);
    }

    [Fact]
    public void Recovery_is_refused_for_a_group_that_still_has_a_majority()
    {
        StoreCluster cluster = Start();
        cluster.CrashNode(Lost[0]);
        Assert.StartsWith("g1 has a majority", cluster.Follow(new RecoverRequest(First)).Text);
        Assert.StartsWith("Every group has a majority", cluster.Follow(new RecoverRequest(null)).Text);
        Assert.StartsWith("There is no group g9", cluster.Follow(new RecoverRequest(new GroupId(9))).Text);
    }

    [Fact]
    public void Recovery_does_not_expel_a_node_that_another_node_can_still_reach()
    {
        StoreCluster cluster = Start();
        cluster.Network.Part([Lost[0]], [Survivor]);
        cluster.RunFor(Seconds(6));
        Assert.StartsWith("node-3 is not lost: node-2 hears it", cluster.AskToRecover(new RecoverRequest(null)).Text);
    }

    [Theory]
    [InlineData(0u, 1u, 2u)]
    [InlineData(2u, 1u, 0u)]
    public void Groups_can_be_recovered_one_by_one(params uint[] order)
    {
        StoreCluster cluster = Start();
        cluster.Crash(Lost);
        foreach (uint group in order) Assert.Contains($"g{group}", cluster.Recover(new GroupId(group)));
        cluster.Refill(Lost);
    }

    [Fact]
    public void Versions_and_sessions_of_the_lost_history_are_not_used_again()
    {
        StoreCluster cluster = Start();
        cluster.Isolate(Survivor);
        KvClient before = cluster.CreateClient(), after = cluster.CreateClient();
        long lost = Enumerable.Range(0, 5).Max(_ => cluster.Write(before, "A", "lost"));
        cluster.Crash(Lost);
        cluster.Recover();

        Assert.Null(cluster.Get(after, "A"));
        for (int i = 0; i < 10; i++) Assert.True(cluster.Write(after, "A", "new") > lost);
        cluster.Put(before, "A", "from the old client");
        Assert.Equal("from the old client", cluster.Get(after, "A"));
    }

    [Theory]
    [InlineData(SimulatedStorage.Disks, true)]
    [InlineData(SimulatedStorage.Disks, false)]
    [InlineData(SimulatedStorage.Databases, true)]
    public void Lost_nodes_that_come_back_stop_for_good_and_keep_their_data(SimulatedStorage storage, bool wereCutOff)
    {
        StoreCluster cluster = Start(storage: storage);
        cluster.Crash(Lost);
        cluster.Recover();
        Restart(cluster);
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "A", "new");
        Term term = cluster.ReplicaOn(Survivor).Status.Term;

        if (wereCutOff) cluster.Isolate(Survivor);
        foreach (NodeName node in Lost) cluster.StartNode(node);
        cluster.RunFor(Seconds(3));
        cluster.Network.Heal();
        cluster.RunFor(Seconds(1));
        Assert.All(Lost, node => Assert.Contains("was expelled", cluster.Nodes[node].Refusal));
        Assert.All(Lost, node => Assert.False(cluster.Nodes[node].Storage.FindReplica(First).Replica.IsNone));
        Assert.Equal(("new", term), (cluster.Get(client, "A"), cluster.ReplicaOn(Survivor).Status.Term));

        cluster.Crash(cluster.Names);
        foreach (NodeName node in Lost) cluster.StartNode(node);
        cluster.RunFor(Seconds(1));
        Assert.All(Lost, node => Assert.Contains("was expelled", cluster.StartFailure[node].Message));
    }

    [Theory]
    [InlineData(OperationKind.Decide, "0 0 0")]
    [InlineData(OperationKind.Finish, "1 1 1")]
    internal void After_a_recovery_an_open_transaction_follows_its_recorded_decision(OperationKind step, string rows)
    {
        HeldCommit held = new HeldCommit().StopBefore(step);
        held.Cluster.RunFor(Seconds(0.01));
        held.Cluster.Crash(Lost);
        Assert.Contains("1 open transaction", held.Cluster.Recover());
        held.WaitUntilNothingIsOpen();
        held.RequireRows(rows);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void A_power_failure_at_any_write_of_a_recovery_loses_nothing()
    {
        for (int operations = 0; ; operations++)
        {
            StoreCluster cluster = Start(groups: 1);
            KvClient client = cluster.CreateClient();
            cluster.Put(client, "A", "kept");
            cluster.RunFor(Seconds(0.1));
            cluster.Crash(Lost);
            var request = new RecoverRequest(null, cluster.Plan().Consent);
            cluster.Disks[Survivor].PowerOffAfter(operations);
            var status = AdministrationStatus.UnderWay;
            for (int i = 0; i < 9 && status == AdministrationStatus.UnderWay && cluster.Nodes[Survivor].CanRecover; i++)
            {
                status = cluster.AskToRecover(request).Status;
                cluster.RunFor(Seconds(0.1));
            }
            Restart(cluster);
            if (cluster.Follow(new RecoverRequest(null)).Recovery is not null) cluster.Recover();
            Assert.Equal("kept", cluster.Get(client, "A"));
            Assert.Equal(2, cluster.Administer(new ListNodesRequest()).Nodes.Count(n => n.State == NodeState.Removed));
            if (status != AdministrationStatus.Done) continue;
            Assert.True(operations > 10, $"a recovery took only {operations} operations");
            return;
        }
    }

    [Fact]
    public void The_most_recent_copy_wins_and_failed_replicas_are_deleted()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Nodes = 5,
            Controller = new() { Placement = new() { ReplicaCount = 5 } },
            PerNode = options => options with { ReplicationFactor = 5 },
        });
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "A", "old");
        cluster.CrashNode(cluster.Names[0]);
        cluster.Put(client, "A", "new");
        cluster.RunFor(Seconds(0.1));
        foreach (NodeName node in cluster.Names.Skip(2))
            cluster.ReplicaOn(node).Post(new StorageFailedInput(new IOException("broken")));
        cluster.RunFor(Seconds(3));
        cluster.StartNode(cluster.Names[0]);
        cluster.RunFor(Seconds(1));

        Assert.Matches("(?s)g1 goes on from node-2.*The replica on node-5 has failed", cluster.Recover(First));
        Assert.DoesNotContain(cluster.Nodes.Values, node => node.Find(First)?.Status.Role == "failed");
        Assert.Equal("new", cluster.Get(client, "A"));
    }

    [Fact]
    public void A_replica_that_cannot_be_opened_does_not_hold_up_the_other_groups()
    {
        StoreCluster cluster = Start(new StoreClusterOptions { Groups = 2, Engine = StoreClusterOptions.InMemory });
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "A", "kept");
        long version = cluster.Write(client, "z", "damaged");
        cluster.RunFor(Seconds(1));
        var second = new GroupId(2);
        cluster.Run(() => cluster.ReplicaOn(Survivor, second).AskAsync<bool>(r => r.Snapshots.Taking.TryTake()));
        cluster.RunFor(Seconds(1));
        cluster.Crash(Lost);
        SimulatedDisk disk = cluster.Disks[Survivor];
        string snapshot = disk.Files.Single(file => file.StartsWith("snap", StringComparison.Ordinal));
        disk.Rot(snapshot, disk.ReadAll(snapshot).AsSpan().IndexOf("damaged"u8));
        Assert.ThrowsAny<IOException>(
            () => cluster.Run(() => cluster.Nodes[Survivor].OpenReplicaAsync(second, cluster.SchedulerOf(Survivor))));

        Assert.Contains("No replica is left of the keys from", cluster.Recover());
        cluster.Refill(Lost);
        Assert.Equal(("kept", null), (cluster.Get(client, "A"), cluster.Get(client, "z")));
        Assert.True(cluster.Write(client, "z", "new") > version);
    }

    private static StoreCluster Start(int groups = 2, SimulatedStorage storage = SimulatedStorage.Disks) =>
        Start(new StoreClusterOptions { Groups = groups, Storage = storage });

    private static StoreCluster Start(StoreClusterOptions options)
    {
        StoreCluster cluster = StoreCluster.Start(options with { Controller = new(), LogSegmentBytes = 64 << 10 });
        cluster.RunFor(Seconds(2));
        return cluster;
    }

    private static void Restart(StoreCluster cluster)
    {
        cluster.CrashNode(Survivor);
        cluster.StartNode(Survivor);
        cluster.RunFor(Seconds(0.1));
    }
}
