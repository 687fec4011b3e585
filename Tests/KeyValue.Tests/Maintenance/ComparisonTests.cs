using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Maintenance;

/// <summary>Tests how replicas compare digests of their state to find a replica that has diverged.</summary>
public sealed class ComparisonTests
{
    private readonly StoreCluster _cluster = StoreCluster.Start(new StoreClusterOptions
    {
        Controller = new ControllerOptions { IsBalanceOn = false },
        Engine = StoreClusterOptions.InMemory,
        Replica = new ReplicaOptions { CheckInterval = Seconds(30) },
    });

    public ComparisonTests()
    {
        KvClient client = _cluster.CreateClient();
        _cluster.Put(client, "a", new string('x', 300_000));
        _cluster.Put(client, "b", "good");
        _cluster.RunFor(Seconds(5));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_check_stops_and_replaces_the_replica_that_differs(bool leads)
    {
        Assert.True(Check().AllAgree);
        NodeName node = leads ? _cluster.Leader() : _cluster.Followers()[0];
        Replica damaged = Damage(node);
        Assert.Equal(node, Assert.Single(Check().Outvoted).Node);
        RequireReplaced(damaged, node);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_silent_group_finds_the_replica_that_differs_by_itself(bool leads)
    {
        NodeName node = leads ? _cluster.Leader() : _cluster.Followers()[0];
        Replica damaged = Damage(node);
        Assert.True(damaged.IsAsleep);
        RequireReplaced(damaged, node);
    }

    [Fact]
    public void A_leader_that_joined_after_a_comparison_starts_a_new_one()
    {
        NodeName node = _cluster.Followers()[0];
        // The leader takes a snapshot now. The next replica gets that file, and replays the comparison.
        Replace();
        LogIndex compared = Check().Index;
        Replace();
        Replica joined = _cluster.ReplicaOn(node);
        _cluster.Run(() => _cluster.TransferLeadershipAsync(First, node));
        _cluster.RunUntil(() => joined.Maintenance.CanPropose && joined.State.LastApplied == joined.Core.LastEntry,
            Seconds(5), "the new replica serves");
        Assert.Equal(compared, joined.Maintenance.Digests.Index);

        GroupReply reply = _cluster.Execute(joined, new MaintenanceRequest(MaintenanceStep.Report, compared.Value).Encode());

        Assert.Equal(GroupReplyStatus.Answered, reply.Status);
        Assert.True(GroupComparison.Decode(First, reply.Answers.Span).Index > compared);

        void Replace()
        {
            ReplicaId old = _cluster.ReplicaOn(node).Id;
            _cluster.ChangeMembers(First, new MembershipChange { Remove = [old] });
            WaitForSuccessor(old, node);
        }
    }

    [Fact]
    public void Without_a_majority_for_one_digest_no_replica_stops()
    {
        NodeName[] followers = _cluster.Followers();
        _cluster.CrashNode(followers[0]);
        Replica damaged = Damage(followers[1]);
        GroupComparison result = Check();
        Assert.Equal((false, null, followers[0]),
            (result.AllAgree, result.Majority, Assert.Single(result.Missing).Node));
        Assert.Null(damaged.StopReason);
        _cluster.StartNode(followers[0]);
        RequireReplaced(damaged, followers[1]);
    }

    [Fact]
    public void A_damaged_leader_and_its_fresh_copy_do_not_outvote_the_healthy_replica()
    {
        NodeName[] followers = _cluster.Followers();
        Damage(_cluster.Leader());
        ReplicaId old = _cluster.ReplicaOn(followers[0]).Id;
        _cluster.ChangeMembers(First, new MembershipChange { Remove = [old] });
        WaitForSuccessor(old, followers[0]);
        Assert.NotEqual("good", Bytes.Text(StoredValue(_cluster.ReplicaOn(followers[0]))));
        Assert.True(Check() is { AllAgree: false, Majority: null });
        Assert.Null(_cluster.ReplicaOn(followers[1]).StopReason);
    }

    private static byte[] StoredValue(Replica replica) => StoredRows.ArrayOf(replica.State, "b"u8)!;

    private GroupComparison Check() => _cluster.Run(() => ReplicaCheck.RunAsync(_cluster.CreateClient()))[First]!;

    private Replica Damage(NodeName node)
    {
        StoredValue(_cluster.ReplicaOn(node))[0] ^= 1;
        return _cluster.ReplicaOn(node);
    }

    private void RequireReplaced(Replica damaged, NodeName node)
    {
        WaitForSuccessor(damaged.Id, node);
        Assert.Equal("failed", damaged.Status.Role);
        Assert.Contains("differs", damaged.StopReason);
        Assert.Equal(1, _cluster.Nodes[node].Counters[StoreCount.DigestMismatches]);
        Assert.Equal("good", Bytes.Text(StoredValue(_cluster.ReplicaOn(node))));
        GroupComparison result = Check();
        Assert.True(result.AllAgree && !result.Missing.Any());
        _cluster.RunUntil(() => _cluster.ReplicaOn(node).IsAsleep, Seconds(20), "the group is silent again");
    }

    private void WaitForSuccessor(ReplicaId old, NodeName node) =>
        _cluster.RunUntil(() => _cluster.Nodes[node].Find(First) is { } fresh && fresh.Id != old
            && fresh.Descriptor.Replicas.Count(r => r.Role == ReplicaRole.Voter) == 3,
            Seconds(60), "a new replica votes");
}
