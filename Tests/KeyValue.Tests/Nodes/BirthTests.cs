using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Nodes;

/// <summary>
/// Tests races in the creation and removal of replicas. For example, a node applies a split and must start the new
/// group's replica, but a message from that group has already made the node create an empty one.
/// </summary>
public sealed class BirthTests
{
    private static readonly GroupId Child = new(2);
    private static readonly ReplicaId Id = new(1);

    // Replicas are not opened automatically here, so each test decides when to open them.
    private readonly StoreCluster _cluster = StoreCluster.Start(new StoreClusterOptions
    {
        PerNode = options => options with { ReplicaWanted = null },
    });
    private readonly StoreNode _node;

    public BirthTests() => _node = _cluster.Nodes[_cluster.Names[0]];

    [Fact]
    public void The_first_state_from_a_split_is_not_missed_while_its_replica_is_being_opened()
    {
        _node.Create(Child, Id);
        Replica early = _cluster.Run(() => Replica.OpenAsync(_node, _node.FindOwn(Child)!, Lane));
        _node.StartSplitOffReplica(Id, Base(), isBesideLeader: false);
        Assert.False(_node.Adopt(early));
        Assert.Null(_node.Find(Child));
        Replica child = _cluster.Run(() => _node.OpenReplicaAsync(Child, Lane));
        Assert.Equal(Base().Descriptor, child.Descriptor);
        Assert.NotNull(early.StopReason);
    }

    [Fact]
    public void A_replica_instance_that_the_node_rejects_does_not_start_or_stop_the_host_timer()
    {
        List<bool> ticking = [];
        _node.Create(Child, Id);
        Replica early = _cluster.Run(() => Replica.OpenAsync(_node, _node.FindOwn(Child)!, Lane));
        early.Silence.SetTicking = ticking.Add;
        _node.StartSplitOffReplica(Id, Base(), isBesideLeader: false);
        Assert.False(_node.Adopt(early));
        _cluster.RunUntil(() => early.IsAsleep, Seconds(5), "it has stopped");
        Assert.Empty(ticking);
    }

    [Fact]
    public void A_removed_replica_stays_until_the_child_that_needs_its_log_has_a_snapshot()
    {
        _cluster.Put(_cluster.CreateClient(), "z", "v");
        Replica leader = _cluster.ReplicaOn(_cluster.Leader());
        SplitAnswer split = _cluster.Run(() => leader.SplitAsync(Bytes.Of("m"), Child));
        Assert.Equal(SplitStatus.Split, split.Status);
        _cluster.RunUntil(() => _node.FindOwn(Child) is not null, Seconds(5), "it is born");
        ReplicaId id = _cluster.ReplicaOn(_node.Name).Id;
        _cluster.ReplicaOn(_node.Name).LeaveFor("a test says so");
        _cluster.RunFor(Seconds(5));
        Assert.NotNull(_node.Find(First));
        // Open all the child's replicas, so that it applies an entry and can take a snapshot.
        foreach (StoreNode node in _cluster.Nodes.Values)
            _cluster.Run(() => node.OpenReplicaAsync(Child, _cluster.SchedulerOf(node.Name)));
        _cluster.RunUntil(() => _node.Find(First) is null, Seconds(20), "it is gone");
        Assert.Equal(id, _node.Storage.FindReplica(First).Removed);
        Assert.NotNull(_node.Storage.FindReplica(Child).Snapshot);
    }

    [Fact]
    public void A_split_off_group_is_elected_without_a_tick_although_its_voters_open_after_the_campaign_began()
    {
        _cluster.Put(_cluster.CreateClient(), "z", "v");
        NodeName leader = _cluster.Leader();
        Assert.Equal(SplitStatus.Split, _cluster.Run(() => _cluster.ReplicaOn(leader).SplitAsync(Bytes.Of("m"), Child)).Status);
        _cluster.RunUntil(() => _cluster.Nodes.Values.All(node => node.FindOwn(Child) is not null), Seconds(5), "it is born");

        Replica chosen = OpenWithoutTicks(leader);
        _cluster.RunFor(Seconds(0.2));
        Assert.Equal("pre-candidate", chosen.Status.Role);
        OpenWithoutTicks(_cluster.Followers()[0]);
        _cluster.RunUntil(() => chosen.Status.Role == "leader", Seconds(5), "it leads");

        Replica OpenWithoutTicks(NodeName node) =>
            _cluster.Run(() => _cluster.Nodes[node].OpenReplicaAsync(Child, _cluster.SchedulerOf(node), setTicking: _ => { }));
    }

    [Fact]
    public void A_message_during_the_removal_of_a_replica_does_not_recreate_it()
    {
        ReplicaId id = _cluster.ReplicaOn(_node.Name).Id;
        // The removal starts at once, but its record becomes durable later.
        _cluster.Disks[_node.Name].Latency = operation => operation.Kind == DiskOperationKind.Flush
            ? new ValueTask(Task.Delay(Seconds(1), _cluster.Time))
            : ValueTask.CompletedTask;
        Running<bool> retiring = _cluster.Begin(() => _node.RetireReplicaAsync(First, id));
        _cluster.RunFor(Seconds(0.5));
        Assert.False(retiring.HasEnded);
        _node.Create(First, id);
        Assert.Null(_node.FindOwn(First));
        _cluster.RunUntil(() => retiring.HasEnded, Seconds(5), "it is gone");
        _node.Create(First, id);
        Assert.Null(_node.FindOwn(First));
        _node.Create(First, new ReplicaId(9));
        Assert.Equal(new ReplicaId(9), _node.FindOwn(First)!.Id);
    }

    private TaskScheduler Lane => _cluster.SchedulerOf(_node.Name);

    private GroupStateSnapshot Base() => new GroupState(new GroupDescriptor(Child, Bytes.Of("m"), [], 2, 1,
        [new ReplicaPlacement(Id, _node.Name)]), new StoreLimits()).Snapshot();
}
