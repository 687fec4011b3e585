using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Formation;

/// <summary>A node gets an older copy of its folder back, as when a snapshot of its machine is restored.</summary>
public sealed class OldCopyTests
{
    private static readonly NodeName N1 = new("node-1"), N2 = new("node-2"), N3 = new("node-3");

    [Fact]
    public void An_old_copy_is_refused_before_it_can_lose_an_acknowledged_write()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.CrashNode(N3);
        SimulatedDisk old = cluster.Disks[N3].Clone();
        Start(cluster, N3);
        // N2 misses the write. Later it is the only peer that the node with the old copy can reach.
        cluster.CrashNode(N2);
        cluster.Put(client, "paid", "yes");
        cluster.CrashNode(N1);
        cluster.CrashNode(N3);
        SimulatedDisk latest = cluster.Disks[N3];
        cluster.Disks[N3] = old;
        cluster.StartNode(N2);
        RequireRefused(cluster, N3);
        Assert.Null(cluster.LeaderOf(First));

        // The folder records the refusal, so it is refused even when no other node is running.
        cluster.CrashNode(N3);
        cluster.CrashNode(N2);
        RequireRefused(cluster, N3);

        cluster.CrashNode(N3);
        cluster.Disks[N3] = latest;
        Start(cluster, N2, N3);
        Assert.Equal("yes", cluster.Get(client, "paid"));
    }

    [Fact]
    public void An_old_copy_is_refused_even_if_the_node_was_never_restarted_in_between()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        SimulatedDisk old = cluster.Disks[N3].Clone();
        cluster.Put(client, "k", "v");
        cluster.RunFor(Seconds(2));
        cluster.CrashNode(N3);
        old.Crash();
        cluster.Disks[N3] = old;
        RequireRefused(cluster, N3);
        // The other nodes keep serving. The copy is unchanged, except that it is marked as old.
        cluster.Put(client, "k", "w");
    }

    [Fact]
    public void A_copy_of_a_running_node_is_refused_after_all_nodes_have_restarted()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.RunFor(Seconds(10));
        SimulatedDisk old = cluster.Disks[N3].Clone();
        for (int i = 0; i < 6; i++)
        {
            cluster.Put(client, "k", "v");
            cluster.RunFor(Seconds(1));
        }
        foreach (NodeName node in cluster.Names) cluster.CrashNode(node);
        old.Crash();
        cluster.Disks[N3] = old;
        cluster.StartNode(N2);
        RequireRefused(cluster, N3);
    }

    /// <summary>A running node's folder can revert when a machine is restored together with its memory.</summary>
    [Fact]
    public void A_running_node_stops_if_its_folder_holds_less_than_it_once_reported()
    {
        StoreCluster cluster = StoreCluster.Start();
        StoreNode restored = cluster.Nodes[N3];
        var later = new FolderHistory([new(restored.Folders.Life!.Value, 0)], restored.Storage.Written!.Value + (1 << 20));
        cluster.Nodes[N1].Folders.Receive(new FolderTold(N3, restored.Storage.StoreId, later));
        cluster.RunFor(Seconds(1));
        Assert.Contains("older copy", restored.Refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void Idle_nodes_stop_recording_each_others_folders()
    {
        StoreCluster cluster = StoreCluster.Start();
        cluster.RunFor(Seconds(10));
        ulong? written = cluster.Nodes[N1].Storage.Written;
        cluster.RunFor(Seconds(30));
        Assert.Equal(written, cluster.Nodes[N1].Storage.Written);
    }

    /// <summary>
    /// A copy from before formation has no formation record, so it looks like the folder of a new node.
    /// </summary>
    [Fact]
    public void A_copy_made_before_the_cluster_formed_is_refused_too()
    {
        var cluster = new StoreCluster(new StoreClusterOptions());
        cluster.StartNode(N3);
        cluster.RunFor(Seconds(1));
        cluster.CrashNode(N3);
        SimulatedDisk old = cluster.Disks[N3].Clone();
        foreach (NodeName node in cluster.Names) cluster.StartNode(node);
        cluster.RunUntil(cluster.AllGroupsHaveLeaders, Seconds(5), "the cluster works");
        // N2 misses the write, and is the only node that stays up.
        cluster.Isolate(N2);
        cluster.Put(cluster.CreateClient(), "paid", "yes");
        cluster.CrashNode(N1);
        cluster.CrashNode(N3);
        cluster.Disks[N3] = old;
        // For a while, drop the messages in which nodes compare the histories of their data folders.
        cluster.Network.Heal();
        cluster.Network.Filter = (_, _, frame) => !FormationMessage.IsFormationFrame(frame.Span)
            || FormationMessage.Decode(frame.Span) is not (FolderTold or FolderAnswer);
        cluster.StartNode(N3);
        cluster.RunFor(Seconds(10));
        Assert.Null(cluster.LeaderOf(First));
        cluster.Network.Filter = null;
        RequireRefused(cluster, N3);
    }

    /// <summary>
    /// The copy knows of no other node, so it would lead its groups independently of the rest of the cluster.
    /// </summary>
    [Fact]
    public void A_copy_from_a_single_node_cluster_is_detected_by_nodes_that_joined_later()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Nodes = 1, Controller = new ControllerOptions() });
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "k", "v");
        cluster.CrashNode(N1);
        SimulatedDisk old = cluster.Disks[N1].Clone();
        Start(cluster, N1);
        cluster.StartJoiningNode(N2);
        cluster.StartJoiningNode(N3);
        cluster.RunUntil(() => cluster.FindDescriptor(First) is { Replicas: { Count: 3 } replicas }
            && replicas.All(replica => replica.Role == ReplicaRole.Voter), Seconds(60), "the group has three replicas");
        cluster.CrashNode(N1);
        cluster.Put(client, "k", "w");
        cluster.Disks[N1] = old;
        cluster.StartNode(N1);
        cluster.RunUntil(() => cluster.Nodes.TryGetValue(N1, out StoreNode? node) && node.Folders.Refusal is not null,
            Seconds(5), "it is found out");
        cluster.RunFor(Seconds(0.1));
        Assert.All(cluster.Nodes[N1].Replicas, replica => Assert.NotNull(replica.StopReason));
        Assert.Equal("w", cluster.Get(client, "k"));
    }

    [Fact]
    public void An_old_copy_that_is_detected_late_stops_at_once_even_if_its_disk_hangs()
    {
        StoreCluster cluster = StoreCluster.Start();
        cluster.CrashNode(N2);
        cluster.CrashNode(N3);
        SimulatedDisk old = cluster.Disks[N3].Clone();
        Start(cluster, N3);
        cluster.Put(cluster.CreateClient(), "k", "v");
        cluster.CrashNode(N1);
        cluster.CrashNode(N3);
        cluster.Disks[N3] = old;
        // N2 does not know of the writes that the copy lacks.
        Start(cluster, N2, N3);
        Replica replica = cluster.ReplicaOn(N3);
        cluster.Disks[N3].HangFlushes();
        cluster.StartNode(N1);
        cluster.RunUntil(() => cluster.Nodes[N3].Folders.Refusal is not null, Seconds(5), "it is found out");
        cluster.RunFor(Seconds(0.1));
        Assert.Contains("older copy", replica.StopReason, StringComparison.Ordinal);
        Assert.Contains("older copy", cluster.Nodes[N3].Refusal, StringComparison.Ordinal);
        Assert.Empty(cluster.Nodes[N3].OwnGroups);
    }

    [Fact]
    public void A_copy_is_accepted_if_nothing_was_written_since_it_was_made()
    {
        StoreCluster cluster = StoreCluster.Start();
        cluster.Put(cluster.CreateClient(), "k", "v");
        cluster.CrashNode(N3);
        cluster.Disks[N3] = cluster.Disks[N3].Clone();
        Start(cluster, N3);
        cluster.WaitForEqualReplicas();
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void A_majority_of_nodes_can_serve_after_the_whole_cluster_restarts()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "k", "v");
        for (int i = 0; i < 3; i++)
        {
            foreach (NodeName node in cluster.Names) cluster.CrashNode(node);
            NodeName away = cluster.Names[i];
            Start(cluster, [.. cluster.Names.Where(node => node != away)]);
            cluster.Put(client, "k", $"without {away}");
            Start(cluster, away);
            cluster.WaitForEqualReplicas();
        }
        Assert.Equal("without node-3", cluster.Get(client, "k"));
    }

    [Fact]
    public void Groups_with_a_majority_serve_although_the_cluster_has_none()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Nodes = 7, Groups = 2 });
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "A", "1");
        foreach (NodeName node in cluster.Names) cluster.CrashNode(node);
        Start(cluster, N1, N2);
        cluster.Put(client, "A", "2");
        Assert.Equal("2", cluster.Get(client, "A"));
    }

    /// <summary>The other nodes may never return, and none of them holds a copy of this node's data.</summary>
    [Fact]
    public void A_node_serves_alone_if_each_group_has_one_replica()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            PerNode = options => options with { ReplicationFactor = 1 },
        });
        NodeName holder = cluster.Leader();
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "k", "v");
        foreach (NodeName node in cluster.Names) cluster.CrashNode(node);
        Start(cluster, holder);
        Assert.Equal("v", cluster.Get(client, "k"));
    }

    [Fact]
    public void A_node_that_reaches_no_other_node_serves_nothing()
    {
        StoreCluster cluster = StoreCluster.Start();
        foreach (NodeName node in cluster.Names) cluster.CrashNode(node);
        cluster.StartNode(N1);
        cluster.RunFor(Seconds(30));
        Assert.False(cluster.IsFormed(N1));
        Assert.Equal([N2, N3], cluster.Nodes[N1].WaitingFor.Select(waited => waited.Node));
    }

    [Fact]
    public void Folders_of_earlier_versions_are_tracked_after_an_upgrade()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "k", "v");
        byte[] record = cluster.Nodes[N1].Formation.Encode();
        foreach (NodeName node in cluster.Names)
        {
            StoreNode present = cluster.Nodes[node];
            cluster.Run(() => present.Storage.RewriteFormationAsync(record).AsTask());
            cluster.CrashNode(node);
        }
        SimulatedDisk old = cluster.Disks[N3].Clone();
        Start(cluster, N1, N2, N3);
        Assert.Equal("v", cluster.Get(client, "k"));
        cluster.CrashNode(N3);
        cluster.Disks[N3] = old;
        RequireRefused(cluster, N3);
    }

    [Fact]
    public void Old_copies_are_still_refused_after_a_downgrade_to_the_first_version_and_another_upgrade()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        List<SimulatedDisk> copies = [];
        for (int round = 0; round < 2; round++)
        {
            cluster.Put(client, "k", $"{round}");
            cluster.RunFor(Seconds(2));
            // Version 0.1.0 writes the formation record without the folder histories.
            StoreNode node = cluster.Nodes[N3];
            cluster.Run(() => node.Storage.RewriteFormationAsync(node.Formation.Encode()).AsTask());
            cluster.CrashNode(N3);
            copies.Add(cluster.Disks[N3].Clone());
            Start(cluster, N3);
            cluster.WaitForEqualReplicas();
        }
        foreach (SimulatedDisk copy in copies)
        {
            cluster.CrashNode(N3);
            cluster.Disks[N3] = copy;
            RequireRefused(cluster, N3);
        }
    }

    [Theory]
    [InlineData(1, 10, true)] // Exactly the amount that the folder had written when that run of the node ended.
    [InlineData(1, 11, false)]
    [InlineData(2, 20, true)]
    [InlineData(2, 21, false)]
    [InlineData(3, 99, true)] // A late report about the current run.
    [InlineData(4, 1, false)] // A run that the folder does not remember.
    public void A_folder_is_an_old_copy_if_it_lacks_writes_that_others_know_of(
        ulong life, ulong written, bool remembers)
    {
        var folder = new FolderHistory([new(1, 0), new(2, 10), new(3, 20)], 25);
        Assert.Equal(remembers, folder.Remembers(new FolderLife(life, written)));
    }

    /// <summary>
    /// A folder records only a limited number of its node's runs. If the node restarts many times while a peer is down,
    /// the last run that the peer knows may no longer be recorded.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(FolderHistory.MostLives - 1)]
    [InlineData(FolderHistory.MostLives)]
    [InlineData(FolderHistory.MostLives + 1)]
    [InlineData(2 * FolderHistory.MostLives)]
    public void A_folder_is_not_taken_for_an_old_copy_however_often_its_node_restarted_unseen(int lives)
    {
        // Each run writes at least the record of its start.
        var known = new FolderLife(Id: 1, Written: 10);
        var own = new List<FolderLife> { new(Id: 1, Written: 9) };
        for (int i = 0; i < lives; i++) own.Add(new FolderLife((ulong)i + 2, Written: 10 + (ulong)i));
        FolderLife[] kept = [.. own.TakeLast(FolderHistory.MostLives)];
        Assert.True(new FolderHistory(kept, kept[^1].Written + 1).Remembers(known));
    }

    [Fact]
    public void The_largest_formation_record_is_stored_together_with_the_folder_histories()
    {
        const int KeyBytes = 4000;
        byte[][] keys = [.. Enumerable.Range(1, 130).Select(i => Enumerable.Repeat((byte)i, KeyBytes).ToArray())];
        FormationPlan plan = FormationPlan.Create([N1], keys, new StoreLimits());
        FormationNode[] nodes = [new(N1, new StoreId(Guid.NewGuid()))];
        // Nodes have joined since the cluster was formed.
        FormationNode[] joined =
            [.. Enumerable.Range(1, 1000).Select(i => new FormationNode(new($"joined-{i}"), new StoreId(Guid.NewGuid())))];
        FormationRecord record =
            new(new ClusterId(Guid.NewGuid()), nodes, plan.Groups, plan.Limits) { Members = [.. nodes, .. joined] };
        Assert.True(record.Encode().Length > 1 << 20, $"{record.Encode().Length} bytes");
        var memory = new FolderMemory([new(1, 2)], "", new Dictionary<StoreId, FolderLife>());
        Assert.Equal(record.Encode(), FormationRecord.Decode(memory.Encode(record)).Encode());
    }

    [Fact]
    public void Folder_histories_round_trip()
    {
        FormationRecord record = new(new ClusterId(Guid.NewGuid()), [new(N1, new StoreId(Guid.NewGuid()))],
            FormationPlan.Create([N1], [], new StoreLimits()).Groups, new StoreLimits());
        var memory = new FolderMemory([new(1, 2), new(3, 4)], "old",
            new Dictionary<StoreId, FolderLife> { [new StoreId(Guid.NewGuid())] = new(5, 6) });
        byte[] bytes = memory.Encode(record);
        (byte[] inner, FolderMemory read) = FolderMemory.Decode(bytes);
        Assert.Equal(record.Encode(), inner);
        Assert.Equal(record.Encode(), FormationRecord.Decode(bytes).Encode());
        Assert.Equal(memory.Own, read.Own);
        Assert.Equal(memory.Refusal, read.Refusal);
        Assert.Equal(memory.Others, read.Others);
        for (int length = 0; length < bytes.Length; length++)
            Assert.Throws<FormationException>(() => FormationRecord.Decode(bytes.AsMemory(0, length)));
    }

    private static void Start(StoreCluster cluster, params NodeName[] nodes)
    {
        foreach (NodeName node in nodes) cluster.StartNode(node);
        cluster.RunUntil(() => nodes.All(cluster.IsFormed) && cluster.LeaderOf(First) is not null, Seconds(5),
            $"{string.Join(", ", nodes)} take part");
    }

    private static void RequireRefused(StoreCluster cluster, NodeName node)
    {
        cluster.StartNode(node);
        cluster.RunUntil(() => cluster.StartFailure.ContainsKey(node), Seconds(5), "the copy is refused");
        string reason = Assert.IsType<FormationException>(cluster.StartFailure[node]).Message;
        Assert.Contains("older copy", reason, StringComparison.Ordinal);
        Assert.Contains($"'node replace {node}'", reason, StringComparison.Ordinal);
        Assert.Empty(cluster.Nodes[node].Replicas);
    }
}
