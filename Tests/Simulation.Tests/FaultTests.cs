using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Simulator;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>Tests that faults with unlucky timing do not make the simulator report false violations.</summary>
public class FaultTests
{
    private const int Nodes = 5;

    private static readonly GroupId s_first = new(1);

    /// <summary>
    /// While a disk hangs, no timer is due between two ticks, which are 20 ms apart. Within that interval, the replica
    /// on that disk can both acknowledge an entry and learn from the next writes that it was removed.
    /// </summary>
    [Fact]
    public void The_checker_sees_the_durable_entry_of_a_replica_that_leaves_right_after_acknowledging_it()
    {
        var stage = new FaultStage(new StoreClusterOptions { Nodes = 4 });
        StoreCluster cluster = stage.Cluster;
        IReadOnlyList<ReplicaPlacement> voters = cluster.FindDescriptor(s_first)!.Replicas;
        ReplicaPlacement[] followers = [.. voters.Where(voter => voter.Node != cluster.LeaderOf(s_first))];
        NodeName spare = cluster.Names.First(name => voters.All(voter => voter.Node != name));
        var learner = new Member(new ReplicaId(4), spare);
        Change(new MembershipChange { Add = [learner] });
        stage.RunUntil(() => cluster.Nodes[spare].Find(s_first)?.Descriptor.Replicas.Count == 4, 10, "the learner learns");

        // The change needs the leaving replica for a majority of the old voters.
        (ReplicaPlacement leaving, NodeName down) = (followers[0], followers[1].Node);
        cluster.CrashNode(down);
        cluster.Disks[leaving.Node].HangFlushes();
        Change(new MembershipChange { Promote = [learner.Id], Remove = [leaving.Id] });
        KvClient client = cluster.CreateClient();
        Running<bool> writing = cluster.Begin(async () =>
        {
            for (int i = 0; i < 50; i++) await client.PutAsync(new byte[] { 1 }, new byte[] { 1 });
        });
        TimeSpan release = cluster.Time.Now + TimeSpan.FromMilliseconds(201);
        stage.RunUntil(() => cluster.Time.Now >= release, 1, "the change waits for a disk");
        Assert.NotNull(cluster.Nodes[leaving.Node].Find(s_first));
        cluster.Disks[leaving.Node].ReleaseFlushes();
        stage.RunUntil(() => cluster.Nodes[leaving.Node].Find(s_first) is null, 5, "the replica has left");
        stage.RunUntil(() => writing.HasEnded, 5, "all is written");

        void Change(MembershipChange change)
        {
            Running<MembershipAnswer>? asked = null;
            stage.RunUntil(() =>
            {
                if (asked is null or { HasEnded: true, Result.Outcome: not MembershipOutcome.Accepted })
                    asked = cluster.Begin(() => cluster.ChangeMembersOnceAsync(s_first, change));
                return asked.HasEnded && asked.Result.Outcome == MembershipOutcome.Accepted;
            }, 10, $"{change} has begun");
        }
    }

    /// <summary>
    /// A node is repaired after losing its disk, and is removed before the simulator notices that it has rejoined.
    /// </summary>
    [Fact]
    public void A_repair_ends_when_its_node_is_removed_as_soon_as_it_is_back()
    {
        var lost = new Fault(1, FaultKind.LostDisk, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(0.5), Seed: 1);
        FaultStage rehearsal = Begin(lost);
        TimeSpan start = rehearsal.Cluster.Time.Now;
        rehearsal.RunUntil(() => rehearsal.Faults.Lost is not null, 10, "a disk is lost");
        NodeName victim = rehearsal.Faults.Lost!.Value;
        rehearsal.RunUntil(() => rehearsal.Faults.Lost is null && rehearsal.Cluster.IsFormed(victim), 60,
            $"{victim} is back");
        TimeSpan back = rehearsal.Cluster.Time.Now - start;

        // The seed of a removal decides which node it hits.
        int place = Array.IndexOf([.. rehearsal.Cluster.AllNames], victim);
        int seed = Enumerable.Range(0, 1000).First(seed => new Random(seed).Next(Nodes) == place);
        FaultStage stage = Begin(lost,
            new Fault(2, FaultKind.Removal, back + TimeSpan.FromMilliseconds(1), TimeSpan.Zero, seed));
        stage.RunUntil(() => !stage.Cluster.AllNames.Contains(victim), 60, $"{victim} is removed");
        stage.RunUntil(() => stage.Faults.HasEnded, 10, "all that was begun has ended");
    }

    [Fact]
    public void A_node_that_was_replaced_does_not_get_a_copy_of_its_former_disk()
    {
        // Both faults have the same seed, so they hit the same node.
        FaultStage stage = Begin(
            new Fault(1, FaultKind.OldCopy, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(15), Seed: 2),
            new Fault(2, FaultKind.LostDisk, TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(0.5), Seed: 2));
        stage.RunUntil(() => stage.Faults.Lost is not null, 5, "a disk is lost");
        NodeName victim = stage.Faults.Lost!.Value;
        stage.RunUntil(() => stage.Faults.Lost is null && stage.Cluster.IsFormed(victim), 10, $"{victim} is back");
        stage.RunUntil(() => stage.Faults.HasEnded, 30, "both faults have ended");
        Assert.Contains(stage.Events, line => line.EndsWith($"{victim} keeps its disk", StringComparison.Ordinal));
    }

    [Fact]
    public void Reopening_a_replica_that_is_being_removed_is_not_a_violation()
    {
        Fault[] openings = [.. Enumerable.Range(1, 40).Select(number => new Fault(
            number, FaultKind.SecondInstance, TimeSpan.FromMilliseconds(number), TimeSpan.Zero, Seed: number))];
        var stage = new FaultStage(new StoreClusterOptions(), openings);
        NodeName name = stage.Cluster.Names.First(node => node != stage.Cluster.LeaderOf(s_first));
        StoreNode node = stage.Cluster.Nodes[name];
        stage.Cluster.Disks[name].HangFlushes();
        Running<bool> removal =
            stage.Cluster.Begin(() => node.RetireReplicaAsync(s_first, node.Find(s_first)!.Id));
        stage.Cluster.RunFor(TimeSpan.FromMilliseconds(1));
        Assert.False(removal.HasEnded);
        stage.Faults.Begin();
        stage.RunUntil(() => stage.Faults.Next is null, 5, "all openings have begun");
        Assert.Contains(stage.Events, line => line.EndsWith($"a second instance of g1 opens on {name}",
            StringComparison.Ordinal));
        stage.RunUntil(() => stage.Faults.HasEnded, 10, "all openings have ended");
    }

    /// <summary>
    /// A replica may take a snapshot as soon as it is open, so its disk can fail before the invariant checker first
    /// inspects it.
    /// </summary>
    [Fact]
    public void A_replica_whose_disk_fails_before_its_first_check_is_not_a_violation()
    {
        var stage = new FaultStage(new StoreClusterOptions
        {
            Replica = new ReplicaOptions { SnapshotLogBytes = 4096 },
        });
        StoreCluster cluster = stage.Cluster;
        NodeName name = cluster.Names[0];
        // The node has no room for a snapshot until it restarts.
        for (int i = 0; i < 1000; i++)
            cluster.Disks[name].FailNext(DiskOperationKind.Write, "snapshots", DiskFailure.Full);
        KvClient client = cluster.CreateClient();
        for (int i = 0; i < 20; i++) cluster.Run(() => client.PutAsync(new byte[] { 1 }, new byte[1000]));
        stage.Look();
        cluster.CrashNode(name);
        cluster.Disks[name].ForgetFailures();
        cluster.Disks[name].FailNext(DiskOperationKind.Write, "snapshots");
        cluster.StartNode(name);
        cluster.RunUntil(() => cluster.Nodes.GetValueOrDefault(name)?.Find(s_first)?.Status.Role == "failed",
            TimeSpan.FromSeconds(10), "its snapshot has failed");
        stage.Look();
    }

    private static FaultStage Begin(params Fault[] faults)
    {
        var stage = new FaultStage(new StoreClusterOptions
        {
            Nodes = Nodes,
            Controller = new ControllerOptions
            {
                ReportInterval = TimeSpan.FromMilliseconds(200),
                DecisionInterval = TimeSpan.FromMilliseconds(300),
                Placement = new PlacementOptions
                {
                    SuspectAfter = TimeSpan.FromSeconds(1),
                    GoneAfter = TimeSpan.FromSeconds(4),
                },
            },
        }, faults);
        stage.Faults.Begin();
        return stage;
    }
}
