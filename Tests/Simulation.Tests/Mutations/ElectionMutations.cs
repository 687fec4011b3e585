using Orleans.Raft.Core;
using Orleans.Raft.Core.Tests;
using static Orleans.Raft.Core.Tests.Make;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in voting, and in the followers' promise not to vote, on which leases depend.</summary>
public sealed class ElectionMutations
{
    [Fact]
    public void Detects_two_votes_in_one_term() => Mutation.IsFound(FaultPoint.TwoVotesInOneTerm, "VotedFor = r3",
        faults =>
    {
        Lone lone = CoreMutations.Start(faults);
        lone.Step(2, new RequestVote(T(1), EntryId.Zero, false));
        lone.Step(3, new RequestVote(T(1), EntryId.Zero, false));
    });

    [Fact]
    public void Detects_a_vote_sent_before_it_is_durable() => Mutation.IsFound(FaultPoint.VoteBeforeDurable,
        "r1 votes for r2 in t1; durable is", faults =>
    {
        Lone lone = CoreMutations.Start(faults);
        lone.Replica.PersistsAtOnce = false;
        lone.Step(2, new RequestVote(T(1), EntryId.Zero, false));
        Assert.Equal([new RequestVoteReply(T(1), true)], lone.PersistOne());
    });

    [Fact]
    public void Detects_a_vote_request_before_the_candidates_own_vote_is_durable() => Mutation.IsFound(
        FaultPoint.VoteRequestBeforeDurable, "r1 asks for votes in t1; durable is", faults =>
    {
        Lone lone = CoreMutations.Start(faults);
        lone.Replica.PersistsAtOnce = false;
        lone.BecomePreCandidate();
        lone.Step(2, new PreVoteReply(T(1), true));
        Assert.Equal(2, lone.PersistOne().Count(message => message is RequestVote));
    });

    [Fact]
    public void Detects_a_leader_that_lacks_a_committed_entry() => Mutation.IsFound(FaultPoint.UpToDateCheckDropped,
        "r3 leads t2 with an entry of t2 instead of", faults =>
    {
        Cluster cluster = CoreMutations.StartCluster(faults).Elect(1);
        cluster.Isolate(3);
        cluster.Commit("x");
        cluster.Crash(1);
        cluster.Heal();
        cluster.Campaign(3);
        cluster.Elect(2);
    });

    [Fact]
    public void Detects_a_vote_granted_right_after_hearing_from_a_leader() => Mutation.IsFound(
        FaultPoint.VoteWhileLeaderLives,
        "r1 has a lease in t1; t2 has a leader", faults =>
    {
        Cluster cluster = LeaderWithLease(faults);
        cluster.Isolate(1);
        CampaignAhead(cluster, 2);
        cluster[1].Turn(cluster.Now);
    });

    [Fact]
    public void Detects_a_vote_right_after_a_restart() => Mutation.IsFound(FaultPoint.PromiseForgottenByRestart,
        "r1 has a lease in t1; t2 has a leader", faults =>
    {
        Cluster cluster = LeaderWithLease(faults);
        cluster.Isolate(1);
        cluster.Crash(3);
        cluster.Restart(3);
        CampaignAhead(cluster, 2);
        cluster[1].Turn(cluster.Now);
    });

    [Fact]
    public void Detects_a_lease_kept_through_a_transfer() => Mutation.IsFound(FaultPoint.LeaseKeptThroughTransfer,
        "r1 has a lease in t1; t2 has a leader", faults =>
    {
        Cluster cluster = LeaderWithLease(faults);
        Assert.True(cluster[1].Node.TransferLeadership(R(2), cluster.Now));
        cluster[1].Turn(cluster.Now);
        cluster.Lose = (_, to, _) => to == R(1);
        cluster.DeliverAll();
        Assert.True(cluster[2].IsLeader && cluster[1].IsLeader);
        cluster[1].Turn(cluster.Now);
    });

    [Fact]
    public void Detects_a_lease_kept_through_a_pause() => Mutation.IsFound(FaultPoint.LeaseKeptThroughPause,
        "r1 has a lease in t1; t2 has a leader", faults =>
    {
        Cluster cluster = LeaderWithLease(faults);
        cluster.Isolate(1);
        cluster.Elect(2);
        // The first thing r1 does after the pause is to look at its lease.
        Assert.True(cluster[1].IsLeader);
        cluster[1].Turn(cluster.Now);
    });

    [Fact]
    public void Detects_a_lease_that_starts_when_the_heartbeat_replies_arrive() => Mutation.IsFound(
        FaultPoint.LeaseFromAnswer,
        "r1 has a lease in t1; t2 has a leader", faults =>
    {
        Cluster cluster = LeaderWithLease(faults);
        List<RaftMessage> answers = CoreMutations.HoldHeartbeatAnswers(cluster, 2);
        cluster.Isolate(1);
        cluster.Now += ElectionTimeout - TimeSpan.FromMilliseconds(1);
        foreach (RaftMessage answer in answers) cluster.Hand(R(2), R(1), answer);
        // The followers' promise not to vote ends now.
        cluster.Now += TimeSpan.FromMilliseconds(1);
        CampaignAhead(cluster, 2);
        Assert.True(cluster[2].IsLeader && cluster[1].IsLeader);
        cluster[1].Turn(cluster.Now);
    });

    [Fact]
    public void Detects_a_lease_kept_after_an_idle_group_stops_its_heartbeats() => Mutation.IsFound(
        FaultPoint.LeaseOutlivesSilence,
        "r1 has a lease in t1; t2 has a leader", faults =>
    {
        Cluster cluster = CoreMutations.StartCluster(faults).Elect(1).FallSilent();
        cluster.Isolate(1);
        cluster.Suspect(1);
        cluster.Run(4);
        Assert.True(cluster[2].IsLeader || cluster[3].IsLeader);
        Assert.True(cluster[1].IsLeader);
        cluster[1].Turn(cluster.Now);
    });

    [Fact]
    public void Detects_a_follower_that_votes_for_itself_right_after_a_suspicion() => Mutation.IsFound(
        FaultPoint.SuspicionEndsPromise,
        "r1 has a lease in t1; t2 has a leader", faults =>
    {
        // The lease rests on r2 alone, which falls silent while r1 still waits for r3.
        Cluster cluster = LeaderWithLease(faults);
        cluster.Cut(1, 3);
        cluster.Run(2);
        cluster[1].FallsSilent = cluster[2].FallsSilent = true;
        for (int step = 0; step < 100 && !cluster[2].Node.IsSilent; step++) cluster.Run(0.01);
        Assert.True(cluster[2].Node.IsSilent && cluster[1].Node.HasLease(cluster.Now));
        cluster.Isolate(1);
        cluster.Suspect(1);
        cluster.Run(4);
        Assert.NotEqual(R(1), cluster.Leader.Id);
    });

    [Fact]
    public void Detects_a_silent_follower_that_never_wakes() => Mutation.IsFound(FaultPoint.SilentFollowerNeverWakes,
        "nobody leads", faults =>
    {
        Cluster cluster = CoreMutations.StartCluster(faults).Elect(1).FallSilent();
        cluster.Crash(1);
        cluster.Suspect(1);
        cluster.Run(6);
        Assert.NotEqual(R(1), cluster.Leader.Id);
    });

    private static Cluster LeaderWithLease(FaultPoints faults)
    {
        Cluster cluster = CoreMutations.StartCluster(faults).Elect(1);
        cluster.Run(1);
        Assert.True(cluster[1].Node.HasLease(cluster.Now));
        return cluster;
    }

    // One replica's clock is so far ahead that it campaigns now; the others' clocks are right.
    private static void CampaignAhead(Cluster cluster, ulong id)
    {
        cluster[id].Tick(cluster.Now + (2 * ElectionTimeout));
        cluster.DeliverAll();
    }
}
