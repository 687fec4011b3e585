using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Replication;

/// <summary>Tests reads that witnesses confirm instead of a ReadIndex round.</summary>
[Trait("Raft", "§8")]
public class LeaderClaimTests
{
    private static readonly GroupRequest Read = ReadOf("k") with { AcceptsClaim = true };

    [Theory]
    [InlineData(new[] { 1, 2, 3 }, new int[0], false)]
    [InlineData(new[] { 1, 2, 3 }, new[] { 3 }, true)]
    [InlineData(new[] { 1, 2, 3 }, new[] { 1, 4 }, false)] // The leader counts once, and a learner not at all.
    [InlineData(new[] { 1, 2, 3, 4 }, new[] { 2 }, false)]
    [InlineData(new[] { 1, 2, 3, 4, 5 }, new[] { 2, 2 }, false)]
    [InlineData(new[] { 1, 2, 3, 4, 5 }, new[] { 2, 5 }, true)]
    [InlineData(new[] { 2, 3, 4 }, new[] { 2 }, false)] // The leader is removing itself.
    public void A_claim_needs_a_majority_of_its_voters(int[] voters, int[] witnesses, bool isConfirmed)
    {
        var claim = new LeaderClaim(new Term(7), Id(1), [.. voters.Select(Id)]);
        Assert.Equal(isConfirmed, claim.IsConfirmedBy([.. witnesses.Select(id => new Witness(Id(id), new(7), Id(1)))]));
    }

    [Fact]
    public void A_witness_of_another_term_or_leader_confirms_nothing() =>
        Assert.False(new LeaderClaim(new Term(7), Id(1), [Id(1), Id(2), Id(3)]).IsConfirmedBy(
            [new(Id(2), new Term(6), Id(1)), new(Id(2), new Term(8), Id(1)), new(Id(3), new Term(7), Id(2))]));

    [Fact]
    public void A_leader_answers_with_a_claim_and_no_round_only_if_the_caller_accepts_that()
    {
        StoreCluster cluster = Start();
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        cluster.Isolate(cluster.Leader());

        GroupReply reply = cluster.Execute(leader, Read);
        Assert.Equal("old", reply.ValueText());
        Assert.True(reply.Claim!.IsConfirmedBy(Testify(cluster)));
        AssertWaitsForRound(cluster, leader, ReadOf("k"));
    }

    [Fact]
    public void A_follower_asks_its_leader_and_makes_no_claim()
    {
        StoreCluster cluster = Start();
        GroupReply reply = cluster.Execute(cluster.ReplicaOn(cluster.Followers()[0]), Read);
        Assert.Equal(("old", null), (reply.ValueText(), reply.Claim));
    }

    [Fact]
    public void No_witness_confirms_a_leader_that_was_replaced_without_knowing_it()
    {
        StoreCluster cluster = Start();
        NodeName old = cluster.Leader();
        cluster.Network.Filter = (_, to, _) => to != old;
        Replica successor = HandOver(cluster);
        SessionId session = cluster.OpenSession(successor, 60_000);
        Assert.Equal(AnswerStatus.Ok, cluster.Execute(successor, PutOf(session, 1, "k", "new")).Only().Status);

        GroupReply stale = cluster.Execute(cluster.ReplicaOn(old), Read);
        Assert.Equal("old", stale.ValueText());
        Assert.False(stale.Claim!.IsConfirmedBy(Testify(cluster)));
        Assert.True(cluster.Execute(successor, Read).Claim!.IsConfirmedBy(Testify(cluster)));
    }

    [Fact]
    public void A_witness_stops_confirming_its_leader_before_its_vote_for_another_is_durable()
    {
        StoreCluster cluster = Start();
        (NodeName old, NodeName candidate, NodeName voter) =
            (cluster.Leader(), cluster.Followers()[0], cluster.Followers()[1]);
        Replica witness = cluster.ReplicaOn(voter);
        LeaderClaim claim = cluster.Execute(cluster.ReplicaOn(old), Read).Claim!;
        Assert.True(claim.IsConfirmedBy([witness.Testify()!.Value]));
        cluster.Network.Filter = (_, to, _) => to != old;
        cluster.Disks[voter].HangFlushes();

        cluster.Run(() => cluster.ReplicaOn(old).TransferLeadershipAsync(candidate));
        cluster.RunUntil(() => witness.Core.Term > claim.Term, Seconds(5), "the witness is asked for its vote");
        Assert.Null(witness.Testify());
        cluster.RunFor(TimeSpan.FromMilliseconds(20));
        Assert.Equal(Role.Candidate, cluster.ReplicaOn(candidate).Core.Role);
    }

    [Fact]
    public void A_leader_makes_no_claim_before_its_first_commit()
    {
        StoreCluster cluster = Start();
        cluster.Network.Filter = (_, _, frame) => SnapshotTransferTests.Find<AppendEntriesReply>(frame) is null;
        AssertWaitsForRound(cluster, HandOver(cluster), Read);
    }

    [Fact]
    public void A_leader_makes_no_claim_while_its_configuration_is_joint()
    {
        StoreCluster cluster = Start();
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        var change = new MembershipChange { Remove = [cluster.ReplicaOn(cluster.Followers()[0]).Id] };
        cluster.Isolate(cluster.Leader());
        Assert.Equal(MembershipOutcome.Accepted, cluster.Run(() => leader.ChangeMembershipAsync(change)).Outcome);
        Assert.True(leader.Core.Configuration.IsJoint);
        AssertWaitsForRound(cluster, leader, Read);
    }

    [Fact]
    public void A_claim_names_the_voters_of_the_current_configuration()
    {
        StoreCluster cluster = Start();
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        ReplicaId removed = cluster.ReplicaOn(cluster.Followers()[0]).Id;
        Assert.Contains(removed, cluster.Execute(leader, Read).Claim!.Voters);
        cluster.Run(() => leader.ChangeMembershipAsync(new MembershipChange { Remove = [removed] }));
        cluster.RunUntil(() => !leader.Core.Configuration.IsVoter(removed), Seconds(5), "the voter is removed");
        Assert.DoesNotContain(removed, cluster.Execute(leader, Read).Claim!.Voters);
    }

    [Fact]
    public void A_silent_leader_wakes_its_group_and_makes_no_claim()
    {
        StoreCluster cluster = Start();
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        cluster.RunUntil(() => leader.Core.IsSilent, Seconds(60), "the group is silent");
        GroupReply reply = cluster.Execute(leader, Read);
        Assert.Equal(("old", null), (reply.ValueText(), reply.Claim));
    }

    [Fact]
    public void There_are_no_claims_and_no_witnesses_on_shared_storage()
    {
        StoreCluster cluster = Start(new() { WrapStorage = (_, storage) => new SharedStorage(storage) });
        GroupReply reply = cluster.Execute(cluster.ReplicaOn(cluster.Leader()), Read);
        Assert.Equal(("old", null), (reply.ValueText(), reply.Claim));
        Assert.Empty(Testify(cluster));
    }

    private static ReplicaId Id(int id) => new((ulong)id);

    private static StoreCluster Start(StoreClusterOptions? options = null)
    {
        StoreCluster cluster = StoreCluster.Start(options ?? new());
        cluster.Put(cluster.CreateClient(), "k", "old");
        cluster.WaitForEqualReplicas();
        return cluster;
    }

    private static Witness[] Testify(StoreCluster cluster) =>
        [.. cluster.Names.Select(node => cluster.ReplicaOn(node).Testify()).OfType<Witness>()];

    /// <summary>Makes a follower the leader, and returns it.</summary>
    private static Replica HandOver(StoreCluster cluster)
    {
        NodeName target = cluster.Followers()[0];
        cluster.Run(() => cluster.ReplicaOn(cluster.Leader()).TransferLeadershipAsync(target));
        cluster.RunUntil(() => cluster.ReplicaOn(target).Core.Role == Role.Leader, Seconds(5), $"{target} leads");
        return cluster.ReplicaOn(target);
    }

    private static void AssertWaitsForRound(StoreCluster cluster, Replica leader, GroupRequest request)
    {
        Running<GroupReply> read = cluster.Begin(() => leader.ExecuteAsync(request));
        cluster.RunFor(TimeSpan.FromMilliseconds(20));
        Assert.False(read.HasEnded);
    }
}
