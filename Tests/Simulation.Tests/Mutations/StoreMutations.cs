using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests;
using Orleans.Raft.KeyValue.Tests.Deadlines;
using Orleans.Raft.KeyValue.Tests.Watches;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in the replica code outside the Raft core, tested on a whole simulated cluster.</summary>
public sealed class StoreMutations
{
    [Fact]
    public void Detects_a_read_served_though_leadership_could_not_be_confirmed() => Mutation.IsFound(
        FaultPoint.ReadServedAfterSteppingDown, "a linearizable read gave 'old'", faults =>
    {
        StoreCluster cluster = Start(faults);
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "k", "old");
        cluster.RunFor(Seconds(1));
        NodeName old = cluster.Leader();
        cluster.Isolate(old);
        cluster.WaitForLeader(old);
        cluster.Put(client, "k", "new");
        RequireNew(cluster.Execute(cluster.ReplicaOn(old), ReadOf("k")));
        cluster.Network.Heal();
        Assert.Equal("new", cluster.Get(client, "k"));
    });

    [Fact]
    public void Detects_a_fenced_replica_that_is_a_witness() => Mutation.IsFound(
        FaultPoint.FencedReplicaTestifies, "a linearizable read gave 'old'", faults =>
    {
        StoreCluster cluster = Start(faults);
        cluster.Put(cluster.CreateClient(), "k", "old");
        (NodeName old, NodeName target) = (cluster.Leader(), cluster.Followers()[0]);
        Replica fenced = cluster.ReplicaOn(target), successor = cluster.Reopen(target);
        cluster.RunFor(Seconds(1));
        // The old leader never hears that its successor was elected.
        cluster.Network.Filter = (_, to, _) => to != old;
        cluster.Run(() => cluster.ReplicaOn(old).TransferLeadershipAsync(target));
        cluster.RunUntil(() => successor.Leader == target, Seconds(5), $"{target} leads");
        cluster.Execute(successor, PutOf(cluster.OpenSession(successor, 60_000), 1, "k", "new"));
        GroupReply reply = cluster.Execute(cluster.ReplicaOn(old), ReadOf("k") with { AcceptsClaim = true });
        if (fenced.Testify() is { } witness && reply.Claim!.IsConfirmedBy([witness])) RequireNew(reply);
    });

    [Fact]
    public void Detects_a_fenced_replica_that_confirms_a_read_round() => Mutation.IsFound(
        FaultPoint.RoundConfirmedByTheReplaced, "served by a leader whose storage was opened elsewhere", faults =>
    {
        var storages = new Dictionary<NodeName, SharedStorage>();
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Faults = faults,
            WrapStorage = (name, storage) => storages[name] = new SharedStorage(storage),
        });
        cluster.Put(cluster.CreateClient(), "k", "v");
        NodeName leader = cluster.Leader();
        cluster.Isolate(cluster.Followers()[0]);
        // Another process has taken over the leader's storage. The leader does not know this yet, because its ownership
        // check is still unanswered.
        (storages[leader].IsTaken, storages[leader].HoldsQuestions) = (true, true);
        Running<GroupReply> read = cluster.Begin(() => cluster.ReplicaOn(leader).ExecuteAsync(ReadOf("k")));
        cluster.RunFor(Seconds(0.2));
        Assert.False(read.HasEnded, "a read was served by a leader whose storage was opened elsewhere");
    });

    [Fact]
    public void Detects_a_read_served_before_its_index_is_applied() => Mutation.IsFound(
        FaultPoint.ReadServedBeforeApplied, "a linearizable read gave 'old'", faults =>
    {
        StoreCluster cluster = Start(faults);
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "k", "old");
        cluster.RunFor(Seconds(1));
        NodeName behind = cluster.Followers()[0];
        cluster.Network.Filter = (_, to, frame) => to != behind || !Carries<AppendEntries>(frame);
        cluster.Put(client, "k", "new");
        Running<GroupReply> read = cluster.Begin(() => cluster.ReplicaOn(behind).ExecuteAsync(ReadOf("k")));
        cluster.RunFor(TimeSpan.FromMilliseconds(200));
        cluster.Network.Filter = null;
        cluster.RunUntil(() => read.HasEnded, Seconds(5), "the read ended");
        RequireNew(read.Result);
        Assert.Equal(GroupReplyStatus.Answered, read.Result.Status);
    });

    [Fact]
    public void Detects_a_write_answered_by_the_entry_that_replaced_it() => Mutation.IsFound(
        FaultPoint.WriteAnsweredByIndex, "was acknowledged and is lost", faults =>
    {
        StoreCluster cluster = Start(faults);
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "other", "0");
        NodeName old = cluster.Leader();
        Replica leader = cluster.ReplicaOn(old);
        SessionId session = cluster.OpenSession(leader, 60_000);
        cluster.Isolate(old);
        List<Running<GroupReply>> writes = [];
        foreach (int i in Enumerable.Range(1, 2))
        {
            writes.Add(cluster.Begin(() => leader.ExecuteAsync(PutOf(session, (ulong)i, $"k{i}", "lost"))));
            // Each write gets an entry of its own.
            cluster.RunFor(TimeSpan.FromMilliseconds(1));
        }
        cluster.WaitForLeader(old);
        for (int i = 1; i <= 5; i++) cluster.Put(client, "other", $"{i}");
        cluster.Network.Heal();
        cluster.WaitForEqualReplicas();
        for (int i = 1; i <= writes.Count; i++)
        {
            bool acknowledged = writes[i - 1].Result.Status == GroupReplyStatus.Answered;
            Assert.False(acknowledged && cluster.Get(client, $"k{i}") is null, $"k{i} was acknowledged and is lost");
        }
    });

    [Fact]
    public void Detects_a_group_time_taken_from_a_local_clock() => Mutation.IsFound(
        FaultPoint.GroupTimeFromLocalClock, "a session of 30 s lived 10 s", faults =>
    {
        StoreCluster cluster = Start(faults, sessionTimeoutMilliseconds: 30_000);
        cluster.RunFor(Seconds(100));
        SessionId session = cluster.OpenSession(cluster.ReplicaOn(cluster.Leader()), 30_000);
        cluster.RunFor(Seconds(10));
        GroupReply reply = cluster.Execute(cluster.ReplicaOn(cluster.Leader()), PutOf(session, 1, "k", "v"));
        Assert.True(reply.Only().Status == AnswerStatus.Ok, "a session of 30 s lived 10 s");
    });

    [Fact]
    public void Detects_an_expiry_time_computed_from_a_stale_timestamp() => Mutation.IsFound(
        FaultPoint.DeadlineFromOldTime, "s early", ExpiryTests.CountFromTheWrite);

    [Fact]
    public void Detects_a_row_served_long_after_it_expired() => Mutation.IsFound(
        FaultPoint.OverdueRowServed, "s late", ExpiryTests.ReadAfterAnOutage);

    [Fact]
    public void Detects_an_idle_group_that_does_not_wake_to_expire_a_row() => Mutation.IsFound(
        FaultPoint.SilentGroupMissesDeadline, "b is there long after its time", ExpiryTests.WakeForDeadlines);

    [Fact]
    public void Detects_changes_that_a_watcher_misses_at_a_split() => Mutation.IsFound(
        FaultPoint.ChangesLostInSplit, "was told instead of", WatchTests.GoOnAfterASplit);

    [Fact]
    public void Detects_a_change_that_a_watcher_receives_twice() => Mutation.IsFound(
        FaultPoint.WatchRepeatsLast, "was told instead of", WatchTests.FollowSplitsAndMerges);

    [Fact]
    public void Detects_a_received_snapshot_that_is_not_checked() => Mutation.IsFound(
        FaultPoint.ReceivedSnapshotUnchecked, "the replicas differ", faults =>
    {
        StoreCluster cluster = Start(faults);
        KvClient client = cluster.CreateClient();
        NodeName behind = cluster.Followers()[0];
        cluster.Isolate(behind);
        for (int i = 0; i < 100; i++) cluster.Put(client, $"k{i % 30}", new string('v', 700));
        // Damage one chunk at the sender. The frame's checksum would catch damage on the network.
        Replica receiver = cluster.ReplicaOn(behind);
        bool damaged = false;
        cluster.Network.Filter = (_, to, frame) =>
        {
            if (damaged || to != behind || Find<SnapshotChunk>(frame) is not { OffsetBytes: > 0 } chunk) return true;
            damaged = true;
            byte[] data = chunk.Data.ToArray();
            data[^1] ^= 0x40;
            receiver.Deliver(cluster.ReplicaOn(cluster.Leader()).Id, cluster.Leader(), chunk with { Data = data });
            return false;
        };
        cluster.Network.Heal();
        cluster.WaitForEqualReplicas();
        Assert.True(damaged);
        uint[] digests = [.. cluster.Names
            .Select(node => cluster.Run(() => cluster.ReplicaOn(node).DigestAsync())!.Value.Checksum)];
        Assert.True(digests.Distinct().Count() == 1, "the replicas differ");
    });

    [Fact]
    public void Detects_a_node_that_rejoins_with_an_outdated_copy_of_its_data() => Mutation.IsFound(
        FaultPoint.OldCopyAccepted, "an acknowledged write is missing", faults =>
    {
        StoreCluster cluster = Start(faults);
        KvClient client = cluster.CreateClient();
        NodeName restored = cluster.Names[2], away = cluster.Names[1];
        cluster.CrashNode(restored);
        SimulatedDisk old = cluster.Disks[restored].Clone();
        cluster.StartNode(restored);
        cluster.RunUntil(() => cluster.IsFormed(restored), Seconds(5), "it is back");
        cluster.CrashNode(away);
        cluster.Put(client, "k", "v");
        foreach (NodeName node in cluster.Nodes.Keys.ToArray()) cluster.CrashNode(node);
        cluster.Disks[restored] = old;
        cluster.StartNode(away);
        cluster.StartNode(restored);
        cluster.RunFor(Seconds(5));
        if (cluster.LeaderOf(First) is null) return;
        Assert.True(cluster.Get(client, "k") == "v", "an acknowledged write is missing");
    });

    private static StoreCluster Start(FaultPoints faults, int sessionTimeoutMilliseconds = 600_000) =>
        StoreCluster.Start(new StoreClusterOptions
    {
        Limits = new StoreLimits { SessionTimeoutMilliseconds = sessionTimeoutMilliseconds },
        Replica = new ReplicaOptions { SnapshotLogBytes = 2048, SnapshotChunkBytes = 1024 },
        Client = new KvClientOptions { Timeout = Seconds(20) },
        Faults = faults,
    });

    private static void RequireNew(GroupReply reply)
    {
        if (reply.Status != GroupReplyStatus.Answered) return;
        Assert.True(reply.ValueText() == "new", $"a linearizable read gave '{reply.ValueText()}'");
    }

    private static bool Carries<T>(ReadOnlyMemory<byte> frame) where T : RaftMessage => Find<T>(frame) is not null;

    private static T? Find<T>(ReadOnlyMemory<byte> frame) where T : RaftMessage =>
        KeyValue.Tests.Replication.SnapshotTransferTests.Find<T>(frame);
}
