using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Damaged rows are never served, and the other replicas make up for them.</summary>
public sealed class EngineDamageTests
{
    private readonly EngineStage _stage = new(nodes: 3, change: options => options with
    {
        Controller = new ControllerOptions(),
        Replica = new ReplicaOptions { CheckInterval = Seconds(20) },
    });

    public EngineDamageTests()
    {
        _stage.Put("cold", "value");
        Cluster.WaitForEqualReplicas();
        foreach (NodeName node in Cluster.Names) _stage.Checkpoint(node);
    }

    private StoreCluster Cluster => _stage.Cluster;

    [Fact]
    public void A_leader_that_meets_a_damaged_row_is_replaced_and_the_caller_gets_the_row()
    {
        NodeName node = Cluster.Leader();
        ReplicaId old = Cluster.ReplicaOn(node).Id;
        _stage.EngineOn(node).DamagedKey = Bytes.Of("cold");
        Assert.Single(Cluster.Run(() => _stage.Client.ScanAsync(KeyRange.All).ToListAsync().AsTask()));
        Assert.True(Cluster.ReplicaOn(node).IsDamaged);
        _stage.EngineOn(node).DamagedKey = null;
        WaitForSuccessor(node, old);
    }

    [Fact]
    public void The_background_check_finds_a_damaged_row_that_nobody_reads()
    {
        NodeName node = Cluster.Followers()[0];
        Replica old = Cluster.ReplicaOn(node);
        _stage.EngineOn(node).DamagedKey = Bytes.Of("cold");
        Cluster.RunUntil(() => old.IsDamaged, Seconds(60), "the damage is found");
        _stage.EngineOn(node).DamagedKey = null;
        WaitForSuccessor(node, old.Id);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_engine_that_takes_no_more_writes_is_emptied_and_refilled(bool leads)
    {
        NodeName node = leads ? Cluster.Leader() : Cluster.Followers()[0];
        SimulatedRowEngine damaged = _stage.EngineOn(node);
        damaged.FailWrites();
        WaitForSuccessor(node, Cluster.ReplicaOn(node).Id);
        Assert.NotSame(damaged, _stage.EngineOn(node));
    }

    [Fact]
    public void Damaged_engines_on_all_nodes_are_replaced_without_leaving_a_single_voter()
    {
        Dictionary<NodeName, ReplicaId> old =
            Cluster.Names.ToDictionary(node => node, node => Cluster.ReplicaOn(node).Id);
        foreach (NodeName node in Cluster.Names) _stage.EngineOn(node).FailWrites();
        Cluster.RunUntil(() =>
        {
            GroupDescriptor group = Cluster.FindDescriptor(First)!;
            Assert.InRange(group.Replicas.Count(replica => replica.Role != ReplicaRole.Learner), 2, 3);
            return group.Replicas
                .Count(replica => replica.Role == ReplicaRole.Voter && replica.Id > old[replica.Node]) == 3;
        }, Seconds(300), "all replicas are new");
        Assert.Equal("value", Cluster.Get(_stage.Client, "cold"));
    }

    [Fact]
    public void A_replica_whose_rows_are_gone_at_the_start_is_replaced()
    {
        NodeName node = Cluster.Followers()[0];
        ReplicaId old = Cluster.ReplicaOn(node).Id;
        Cluster.CrashNode(node);
        Cluster.Disks[node].Remove("rows");
        _stage.Engine = null;
        Cluster.StartNode(node);
        WaitForSuccessor(node, old);
        Assert.NotNull(Cluster.ReplicaOn(node).State.Rows.OnDisk);
    }

    private void WaitForSuccessor(NodeName node, ReplicaId old)
    {
        Cluster.RunUntil(() => Cluster.Nodes.GetValueOrDefault(node)?.Find(First) is { Descriptor.IsUnknown: false } now
            && now.Id > old, Seconds(120), "the replica is replaced");
        Cluster.WaitForEqualReplicas();
        Assert.Equal("value", Cluster.Get(_stage.Client, "cold"));
    }
}
