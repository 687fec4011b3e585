using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Ranges;

/// <summary>Groups split while clients use them and nodes fail: TinyKV 3B, MIT lab 4.</summary>
public sealed class SplitClusterTests
{
    internal static readonly GroupId Second = new(2);
    private static readonly GroupId Third = new(3);

    public static TheoryData<ulong> Seeds => [1, 2, 3];

    [Fact]
    public void Both_halves_serve_at_once_and_clients_with_old_routes_find_their_way()
    {
        StoreCluster cluster = Start(1);
        KvClient client = cluster.CreateClient();
        foreach (string key in new[] { "a", "m", "z" }) cluster.Put(client, key, key);
        SplitAnswer answer = Split(cluster, First, "m", Second);
        Assert.Equal(SplitStatus.Split, answer.Status);
        TimeSpan before = cluster.Time.Now;
        foreach (string key in new[] { "a", "m", "z" }) Assert.Equal(key, cluster.Get(client, key));
        // The new group's leader is elected within a few heartbeats, not after an election timeout.
        Assert.InRange(cluster.Time.Now - before, TimeSpan.Zero, TimeSpan.FromMilliseconds(400));
        Assert.Equal(cluster.Leader(), cluster.Leader(Second));
        foreach (string key in new[] { "a", "m", "z" }) cluster.Put(client, key, key + key);
        Assert.Equal(["a=aa", "m=mm", "z=zz"], Scan(cluster, client));
        Assert.Equal(["z=zz", "m=mm", "a=aa"], Scan(cluster, client, reverse: true));
        Assert.Equal(["", "m"], cluster.Nodes.Values.First().Ranges.Groups.Select(g => Bytes.Text(g.Start)));
        cluster.RunFor(Seconds(1));
        RequireEqual(cluster, First, Second);
    }

    [Fact]
    public void Both_halves_of_a_split_fall_silent_again()
    {
        StoreCluster cluster = Start(1);
        cluster.Put(cluster.CreateClient(), "a", "v");
        cluster.Put(cluster.CreateClient(), "z", "v");
        Split(cluster, First, "m", Second);
        foreach (GroupId group in new[] { First, Second })
            cluster.RunUntil(() => cluster.Nodes.Values.All(node => node.Find(group) is { IsAsleep: true }), Seconds(120),
                $"{group} is silent");
    }

    [Fact]
    public void A_new_group_survives_losing_its_leader_although_a_member_skipped_the_split_by_a_snapshot()
    {
        StoreCluster cluster = Start(1, logBytes: 1 << 12);
        KvClient client = cluster.CreateClient();
        foreach (string key in new[] { "a", "z" }) cluster.Put(client, key, "v");
        NodeName away = cluster.Followers()[0];
        cluster.Isolate(away);
        Split(cluster, First, "m", Second);
        LogIndex split = cluster.ReplicaOn(cluster.Leader()).Status.Commit;
        cluster.Put(client, "z", "w");
        // Write until compaction has removed the split from the logs.
        for (int i = 0; i < 60; i++) cluster.Put(client, $"a{i}", new string('v', 200));
        cluster.Put(client, "z", new string('w', 5000));
        NodeName leader = cluster.Leader(Second);
        NodeName other = cluster.Names.Single(name => name != leader && name != away);
        cluster.RunUntil(() => cluster.ReplicaOn(other, First).Core.Compacted.Index > split, Seconds(20),
            "the old group's log is compacted");
        // The member that was away hears nothing from the new group's leader before that leader is gone.
        cluster.Network.Filter = (from, to, frame) => from != leader || to != away;
        cluster.Network.Heal();
        cluster.CrashNode(leader);
        cluster.RunUntil(() => cluster.ReplicaOn(away, First).Descriptor.RangeVersion > 1, Seconds(30), "it is past the split");

        cluster.RunUntil(() => cluster.LeaderOf(Second) is { } next && next != leader, Seconds(30), "somebody leads it");
        Assert.Equal(5000, cluster.Get(client, "z")!.Length);
        cluster.RunUntil(() => cluster.Nodes[away].Find(Second) is { Descriptor.IsUnknown: false }, Seconds(30),
            "the member has its content");
    }

    [Fact]
    public void A_batch_follows_its_keys_after_a_split_also_into_two_groups()
    {
        StoreCluster cluster = Start(1);
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "1");
        Split(cluster, First, "m", Second);
        cluster.Run(() => client.BatchAsync([Write("a"), Write("y")]));
        cluster.Run(() => client.BatchAsync([Write("n"), Write("z")]));
        Assert.Equal(["a=new", "n=new", "y=new", "z=new"], Scan(cluster, client));

        static WriteOperation Write(string key) => new(Bytes.Of(key), Bytes.Of("new"));
    }

    [Fact]
    public void A_paged_scan_keeps_its_position_across_splits()
    {
        foreach (bool reverse in new[] { false, true })
        {
            StoreCluster cluster = Start(1);
            KvClient client = cluster.CreateClient();
            string[] keys = [.. Enumerable.Range(0, 60).Select(i => $"k{i:D2}")];
            foreach (string key in keys) cluster.Put(client, key, new string('v', 100));
            var found = new List<string>();
            uint next = 1;
            cluster.Run(async () =>
            {
                await foreach (KeyValueEntry row in client.ScanAsync(default, default, new ScanOptions(Reverse: reverse)))
                {
                    found.Add(Bytes.Text(row.Key.Span));
                    if (found.Count % 13 != 5) continue;
                    // Split behind the scan's position, at it, and ahead of it.
                    GroupDescriptor group = cluster.Nodes[cluster.Names[0]].Ranges.Find(Bytes.Of($"k{13 * next:D2}"));
                    next++;
                    SplitAnswer answer = await cluster.ReplicaOn(cluster.Leader(group.Group), group.Group)
                        .SplitAsync(Bytes.Of($"k{13 * (next - 1):D2}"), new GroupId(next));
                    Assert.Equal(SplitStatus.Split, answer.Status);
                    await Task.Delay(Seconds(1), cluster.Time);
                }
            });
            Assert.Equal(reverse ? keys.Reverse() : keys, found);
            Assert.True(next >= 4);
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Splits_under_load_lose_and_duplicate_nothing(ulong seed) => RunLoad(seed, (_, _) => { });

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Splits_under_load_lose_nothing_on_an_unreliable_network(ulong seed) =>
        RunLoad(seed, Disturbances.Loss(0.05));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Splits_under_load_lose_nothing_during_partitions(ulong seed) => RunLoad(seed, Disturbances.Part);

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Splits_under_load_lose_nothing_while_nodes_crash(ulong seed) => RunLoad(seed, Disturbances.Crash);

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_crash_of_one_or_all_nodes_right_after_the_split_loses_nothing(ulong seed)
    {
        var random = new Random((int)seed);
        int rounds = Effort.Of(2, thorough: 6);
        for (int round = 0; round < rounds; round++)
        {
            StoreCluster cluster = Start((seed * 100) + (ulong)round, logBytes: 1 << 12);
            var load = new AppendLoad(cluster, 4, (int)seed);
            cluster.RunFor(TimeSpan.FromMilliseconds(500 + random.Next(500)));
            Running<SplitAnswer> split = cluster.Begin(() =>
                cluster.ReplicaOn(cluster.Leader()).SplitAsync(Bytes.Of("m"), Second));
            cluster.RunFor(TimeSpan.FromMilliseconds(random.Next(round < rounds / 2 ? 30 : 300)));
            NodeName[] crashed = random.Next(3) == 0 ? [cluster.Names[random.Next(3)]] : [.. cluster.Names];
            foreach (NodeName node in crashed) cluster.CrashNode(node);
            cluster.RunFor(TimeSpan.FromMilliseconds(random.Next(300)));
            foreach (NodeName node in crashed) cluster.StartNode(node);
            cluster.RunFor(Seconds(5));
            load.Stop();
            load.Check();
            if (cluster.LeaderOf(Second) is not null) RequireEqual(cluster, First, Second);
            else RequireEqual(cluster, First);
        }
    }

    [Fact]
    public void A_follower_that_was_down_during_the_split_gets_both_groups_by_snapshots()
    {
        StoreCluster cluster = Start(1, logBytes: 2048);
        KvClient client = cluster.CreateClient();
        NodeName down = cluster.Followers()[0];
        for (int i = 0; i < 30; i++) cluster.Put(client, $"{(char)('a' + i % 26)}", $"{i}");
        cluster.CrashNode(down);
        Split(cluster, First, "m", Second);
        for (int i = 0; i < 200; i++) cluster.Put(client, $"{(char)('a' + i % 26)}", new string('x', 100));
        cluster.StartNode(down);
        cluster.RunUntil(() => cluster.Nodes.GetValueOrDefault(down)?.Find(Second) is not null, Seconds(20),
            "the new group has a replica on the node that was down");
        RequireEqual(cluster, First, Second);
        Assert.False(cluster.ReplicaOn(down).Descriptor.Contains(Bytes.Of("z")));
    }

    [Fact]
    public void A_parent_is_not_compacted_before_its_child_has_a_snapshot_of_its_own()
    {
        StoreCluster cluster = Start(1, logBytes: 2048);
        NodeName full = CrowdOut(cluster);
        SnapshotFile? file = cluster.Nodes[full].Storage.FindReplica(First).Snapshot;
        LogIndex split = SplitIndex;
        Assert.True(file is null || file.Last.Index < split, $"{full} compacted {First} to {file?.Last}, past {split}");
        cluster.CrashNode(full);
        ForgetFullDisk(cluster, full);
        cluster.StartNode(full);
        cluster.RunUntil(() => cluster.Nodes.GetValueOrDefault(full)?.Storage.FindReplica(Second).Snapshot is not null,
            Seconds(60), "the child has its snapshot");
        RequireEqual(cluster, First, Second);
        // Now the parent's log can be compacted.
        KvClient client = cluster.CreateClient();
        for (int i = 0; i < 60; i++) cluster.Put(client, "a", new string('x', 100));
        cluster.RunUntil(() => cluster.Nodes[full].Storage.FindReplica(First).Snapshot?.Last.Index > split, Seconds(60),
            "the parent is compacted");
    }

    [Fact]
    public void Replaying_a_split_leaves_a_child_alone_that_has_moved_on()
    {
        StoreCluster cluster = Start(1);
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "1");
        Split(cluster, First, "m", Second);
        for (int i = 0; i < 20; i++) cluster.Put(client, $"z{i}", "1");
        cluster.RunFor(Seconds(2));
        foreach (NodeName node in cluster.Names)
        {
            Assert.NotNull(cluster.Nodes[node].Storage.FindReplica(Second).Snapshot);
            Assert.Null(cluster.Nodes[node].Storage.FindReplica(First).Snapshot);
        }
        foreach (NodeName node in cluster.Names) cluster.CrashNode(node);
        foreach (NodeName node in cluster.Names) cluster.StartNode(node);
        cluster.RunFor(Seconds(5));
        Assert.Equal(21, Scan(cluster, client).Count);
        RequireEqual(cluster, First, Second);
    }

    [Fact]
    public void A_split_asked_for_again_after_it_was_done_splits_nothing_else()
    {
        StoreCluster cluster = Start(1);
        KvClient client = cluster.CreateClient();
        foreach (string key in new[] { "a", "b", "c", "d", "m", "n", "o", "p" }) cluster.Put(client, key, "1");
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        ulong version = leader.Descriptor.RangeVersion;
        Assert.Equal(SplitStatus.Split, cluster.Run(() => leader.SplitAsync(null, Second, version)).Status);
        Assert.Equal(SplitStatus.Refused, cluster.Run(() => leader.SplitAsync(null, Second, version)).Status);
        Assert.Equal(8, Scan(cluster, client).Count);
    }

    [Fact]
    public void Replaying_a_split_does_not_bring_back_a_child_that_was_removed()
    {
        StoreCluster cluster = Start(1);
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "1");
        Split(cluster, First, "m", Second);
        cluster.Put(client, "z", "1");
        cluster.RunFor(Seconds(2));
        NodeName removed = cluster.Names.First(name => name != cluster.Leader(Second));
        ReplicaId id = cluster.ReplicaOn(removed, Second).Id;
        cluster.ChangeMembers(Second, new MembershipChange { Remove = [id] });
        cluster.RunUntil(() => cluster.Nodes[removed].Find(Second) is null, Seconds(20), "the replica is gone");
        cluster.CrashNode(removed);
        cluster.StartNode(removed);
        cluster.RunFor(Seconds(5));
        Assert.Null(cluster.Nodes[removed].Find(Second));
        Assert.DoesNotContain(Second, cluster.Nodes[removed].OwnGroups);
        Assert.Equal(["a=1", "z=1"], Scan(cluster, client));
    }

    [Fact]
    public void Reopened_replicas_work_even_before_the_first_state_of_the_child_is_durable()
    {
        StoreCluster cluster = Start(1, logBytes: 2048);
        NodeName full = CrowdOut(cluster);
        KvClient client = cluster.CreateClient();
        foreach (GroupId group in new[] { First, Second, First, Second })
        {
            cluster.Run(() => cluster.Nodes[full].OpenReplicaAsync(group, cluster.SchedulerOf(full)));
            cluster.Put(client, "a", $"{group}");
            cluster.Put(client, "z", $"{group}");
        }
        cluster.RunFor(Seconds(2));
        RequireEqual(cluster, First, Second);
        Assert.True(IsHeld(cluster, full));
        ForgetFullDisk(cluster, full);
        cluster.RunUntil(() => !IsHeld(cluster, full), Seconds(90), "the child has its snapshot");
        RequireEqual(cluster, First, Second);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_write_retried_across_a_split_is_applied_once(ulong seed)
    {
        StoreCluster cluster = Start(seed);
        Replica parent = cluster.ReplicaOn(cluster.Leader());
        SessionId session = cluster.OpenSession(parent, 60_000);
        GroupRequest append = WriteOf(session, 1, Operation.Append(ColumnFamily.Default, "z"u8, "x"u8));
        cluster.Execute(parent, append);
        Split(cluster, First, "m", Second);
        cluster.RunUntil(() => cluster.LeaderOf(Second) is not null, Seconds(5), "the new group has a leader");
        Replica child = cluster.ReplicaOn(cluster.Leader(Second), Second);
        foreach (Replica replica in new[] { parent, child, child, parent })
            Assert.Equal(AnswerStatus.Ok, cluster.Execute(replica, append).Only().Status);
        Assert.Equal("x", cluster.Get(cluster.CreateClient(), "z"));
        Assert.Equal(AnswerStatus.WrongRange, cluster.Execute(parent, WriteOf(session, 2,
            Operation.Append(ColumnFamily.Default, "z"u8, "y"u8))).Only().Status);
    }

    [Fact]
    public void An_invalid_split_is_refused_with_the_reason_and_clients_cannot_ask_for_one()
    {
        StoreCluster cluster = Start(1);
        KvClient client = cluster.CreateClient();
        Refused(null, Second, "no key");
        cluster.Put(client, "k", "1");
        Refused(null, Second, "no key");
        Refused("m", First, "into g1");
        Refused("m", new GroupId(0), "into g0");
        Assert.Equal(SplitStatus.Split, Split(cluster, First, "m", Second).Status);
        cluster.RunUntil(() => cluster.LeaderOf(Second) is not null, Seconds(5), "the new group has a leader");
        Refused("z", Third, "not inside the range of");
        Refused("m", Third, "already begins", Second);
        Assert.Equal(SplitStatus.NotLeader, cluster.Run(() => cluster.ReplicaOn(cluster.Followers()[0])
            .SplitAsync(Bytes.Of("c"), Third)).Status);
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        GroupRequest own = Unsessioned(Operation.Split(leader.Descriptor, "c"u8, Third, [new(1), new(2), new(3)]));
        Assert.Equal(GroupReplyStatus.Malformed, cluster.Execute(leader, own).Status);

        void Refused(string? key, GroupId child, string reason, GroupId? group = null)
        {
            SplitAnswer answer = Split(cluster, group ?? First, key, child);
            Assert.Equal(SplitStatus.Refused, answer.Status);
            Assert.Contains(reason, answer.Reason!, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_hot_group_splits_where_its_requests_are()
    {
        StoreCluster cluster = Start(1);
        KvClient client = cluster.CreateClient();
        Assert.Null(cluster.Run(() => cluster.ReplicaOn(cluster.Leader()).FindLoadSplitKeyAsync()));
        for (int i = 0; i < 100; i++) cluster.Put(client, $"a{i:D3}", "1");
        // Fifty keys take nearly all of the load.
        for (int i = 0; i < 3000; i++) cluster.Put(client, $"z{i * 7 % 50:D3}", "1");
        ReadOnlyMemory<byte> key =
            cluster.Run(() => cluster.ReplicaOn(cluster.Leader()).FindLoadSplitKeyAsync())!.Value;
        Assert.InRange(Bytes.Text(key.Span), "z015", "z035");
        Assert.Equal(SplitStatus.Split, Split(cluster, First, Bytes.Text(key.Span), Second).Status);
        Assert.Null(cluster.Run(() => cluster.ReplicaOn(cluster.Leader()).FindLoadSplitKeyAsync()));
    }

    [Fact]
    public void A_single_hot_key_gives_no_split_key()
    {
        StoreCluster cluster = Start(1);
        KvClient client = cluster.CreateClient();
        for (int i = 0; i < 1000; i++) cluster.Put(client, "hot", "1");
        Assert.Null(cluster.Run(() => cluster.ReplicaOn(cluster.Leader()).FindLoadSplitKeyAsync()));
    }

    [Fact]
    public void A_split_by_size_halves_the_bytes()
    {
        StoreCluster cluster = Start(1);
        KvClient client = cluster.CreateClient();
        for (int i = 0; i < 100; i++) cluster.Put(client, $"k{i:D2}", new string('v', i < 50 ? 10 : 90));
        cluster.RunFor(Seconds(1));
        long before = cluster.ReplicaOn(cluster.Leader()).KeyValueBytes;
        Assert.Equal((100 * 3) + (50 * 10) + (50 * 90), before);
        SplitAnswer answer = Split(cluster, First, null, Second);
        Assert.InRange(Bytes.Text(answer.Key.Span), "k65", "k75");
        cluster.RunFor(Seconds(1));
        foreach (NodeName node in cluster.Names)
        {
            long left = cluster.ReplicaOn(node).KeyValueBytes;
            Assert.Equal(before, left + cluster.ReplicaOn(node, Second).KeyValueBytes);
            Assert.InRange(left, before * 45 / 100, before * 55 / 100);
        }
    }

    internal static LogIndex SplitIndex { get; private set; }

    internal static StoreCluster Start(ulong seed, int logBytes = 32 << 20) =>
        StoreCluster.Start(new StoreClusterOptions
        {
            Seed = seed,
            Replica = new ReplicaOptions { SnapshotLogBytes = logBytes, SnapshotChunkBytes = 1024 },
            LogSegmentBytes = 64 << 10,
            Client = new KvClientOptions { Timeout = Seconds(20) },
        });

    internal static SplitAnswer Split(StoreCluster cluster, GroupId group, string? key, GroupId child) =>
        cluster.Run(() => cluster.ReplicaOn(cluster.Leader(group), group)
            .SplitAsync(key is null ? default(ReadOnlyMemory<byte>?) : Bytes.Of(key), child));

    /// <summary>
    /// Splits the first group while one node has no room for snapshots, and returns that node. Writes enough to make
    /// every node want to compact its log.
    /// </summary>
    internal static NodeName CrowdOut(StoreCluster cluster)
    {
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "1");
        cluster.Put(client, "z", "1");
        NodeName full = cluster.Followers()[0];
        for (int i = 0; i < 100; i++)
            cluster.Disks[full].FailNext(DiskOperationKind.Write, "snapshots", DiskFailure.Full);
        Split(cluster, First, "m", Second);
        SplitIndex = cluster.ReplicaOn(cluster.Leader()).Status.Applied;
        for (int i = 0; i < 60; i++)
        {
            cluster.Put(client, "a", new string('x', 100));
            cluster.Put(client, "z", new string('x', 100));
        }
        cluster.RunFor(Seconds(3));
        return full;
    }

    internal static void ForgetFullDisk(StoreCluster cluster, NodeName full) => cluster.Disks[full].ForgetFailures();

    internal static void RequireEqual(StoreCluster cluster, params GroupId[] groups)
    {
        foreach (GroupId group in groups)
        {
            cluster.RunUntil(() => cluster.Names.All(name => cluster.Nodes.GetValueOrDefault(name)?.Find(group) is not null),
                Seconds(60), $"{group} is on all nodes");
            cluster.WaitForEqualReplicas(group);
            StateDigest?[] digests = [.. cluster.Names
                .Select(node => cluster.Run(() => cluster.ReplicaOn(node, group).DigestAsync()))];
            Assert.True(digests.Distinct().Count() == 1, $"the replicas of {group} differ");
        }
    }

    internal static List<string> Scan(StoreCluster cluster, KvClient client, bool reverse = false) => cluster.Run(async () =>
    {
        var rows = new List<string>();
        await foreach (KeyValueEntry row in client.ScanAsync(default, default, new ScanOptions(Reverse: reverse)))
            rows.Add($"{Bytes.Text(row.Key.Span)}={Bytes.Text(row.Value.Span)}");
        return rows;
    });

    private static bool IsHeld(StoreCluster cluster, NodeName node) =>
        cluster.Nodes[node].Storage.FindReplica(Second).Snapshot is null;

    /// <summary>Repeatedly splits the largest group, while clients write and faults occur.</summary>
    private static void RunLoad(ulong seed, Action<StoreCluster, Random> disturb)
    {
        var random = new Random((int)seed);
        StoreCluster cluster = Start(seed, logBytes: 1 << 13);
        var load = new AppendLoad(cluster, 5, (int)seed);
        uint groups = 1;
        for (int round = 0; round < Effort.Of(6, thorough: 12); round++)
        {
            cluster.RunFor(TimeSpan.FromMilliseconds(random.Next(200, 900)));
            disturb(cluster, random);
            cluster.RunFor(TimeSpan.FromMilliseconds(random.Next(600)));
            Replica? leader = cluster.Nodes.Values.SelectMany(node => node.Replicas)
                .Where(replica => replica.Status.Role == "leader").MaxBy(replica => replica.KeyValueBytes);
            if (leader is null || groups == 8) continue;
            var child = new GroupId(groups + 1);
            Running<SplitAnswer> split = cluster.Begin(() => leader.SplitAsync(null, child));
            cluster.RunFor(Seconds(1));
            // A split with an unknown outcome also uses up a group id.
            if (!split.HasEnded || split.Result.Status is SplitStatus.Split or SplitStatus.Unknown) groups++;
        }
        cluster.Network.Heal();
        cluster.Network.Faults = new NetworkFaults();
        cluster.ClientLoss = 0;
        cluster.RunFor(Seconds(3));
        load.Stop();
        load.Check();
        GroupId[] alive = [.. cluster.Nodes.Values.SelectMany(n => n.Replicas).Select(r => r.Group).Distinct()];
        RequireEqual(cluster, alive);
        Assert.True(alive.Length >= 4 && load.Answered > 300, $"{alive.Length} groups, {load.Answered} calls: too few");
        RangeMap map = cluster.Nodes.Values.First().Ranges;
        Assert.Equal(alive.Order(), map.Groups.Select(group => group.Group).Order());
    }
}
