namespace Orleans.Raft.Core;

// A candidate's side of pre-votes and elections. Raft §5.2; Thesis §9.6.
internal sealed partial class RaftNode
{
    private readonly Ballot _ballot = new();

    /// <summary>
    /// Campaigns without waiting for an election timeout. Meant for a replica that is expected to lead; only replicas
    /// without a leader will vote for it. Does nothing if this replica knows a leader, still refuses votes, or may not
    /// campaign.
    /// </summary>
    public void CampaignNow(TimeSpan now)
    {
        Advance(now);
        // The previous leader may still hold a lease, so this replica must not vote for anyone, including itself.
        if (_election.RefusesVotes(_now)) return;
        if (Role is Role.Follower or Role.PreCandidate && Leader.IsNone) Campaign();
    }

    private void Campaign()
    {
        if (!MayCampaign) ForgetLeader();
        else if (!Voters.IsOnly(Id)) BecomePreCandidate();
        else if (Role == Role.Follower) BecomeCandidate(isTransfer: false);
        else _election.Restart(_now); // The only voter is still writing its vote; a new term would delay it.
    }

    // A non-voter waits for the others to elect a leader, however long that takes.
    private void ForgetLeader()
    {
        SetLeader(ReplicaId.None);
        _election.Restart(_now);
    }

    private void HandleTimeoutNow()
    {
        if (MayCampaign) BecomeCandidate(isTransfer: true);
        else Refuse();
    }

    private void BecomePreCandidate()
    {
        Invariant.Require(Role != Role.Leader, $"{Id} cannot start an election while it is the leader of {Term}");
        EnterCampaign(Role.PreCandidate);
        _ballot.Add(Id, granted: true);
        foreach (ReplicaId other in Voters.Members)
        {
            if (other != Id) Send(other, new PreVote(Term.Next(), _log.Last));
        }
    }

    // The candidate counts its own vote and sends its requests only once term and vote are durable: see
    // PersistCompleted.
    private void BecomeCandidate(bool isTransfer)
    {
        Invariant.Require(Role != Role.Leader, $"{Id} cannot start an election while it is the leader of {Term}");
        SetTerm(Term.Next());
        _votedFor = Id;
        EnterCampaign(Role.Candidate);
        foreach (ReplicaId other in Voters.Members)
        {
            if (other == Id) continue;
            var request = new RequestVote(Term, _log.Last, isTransfer);
            if (_faults.Has(FaultPoint.VoteRequestBeforeDurable)) Send(other, request);
            else SendWhenTermIsDurable(other, request);
        }
    }

    private void EnterCampaign(Role role)
    {
        Role = role;
        SetLeader(ReplicaId.None);
        _ballot.Clear();
        _election.Restart(_now);
    }

    private void StepCandidate(ReplicaId from, RaftMessage message)
    {
        switch (message)
        {
            case AppendEntries or Heartbeat or InstallSnapshot or FallSilent:
                BecomeFollower(Term, from);
                StepFollower(from, message);
                break;
            case TimeoutNow: HandleTimeoutNow(); break;
            case RequestVoteReply reply: HandleVote(from, Role.Candidate, reply.Granted); break;
            case PreVoteReply: HandleVote(from, Role.PreCandidate, granted: false); break;
            case ReadIndexRequest request: HandleReadIndexRequest(from, request); break;
            case AppendEntriesReply or AppendEntriesRejection or HeartbeatReply or ReadIndexReply or FallenSilent:
                break; // A late reply to a message sent in an earlier role.
            default: Refuse(); break;
        }
    }

    private void HandlePreVoteGranted(ReplicaId from, PreVoteReply reply)
    {
        if (reply.Term == Term.Next()) HandleVote(from, Role.PreCandidate, granted: true);
    }

    private void HandleVote(ReplicaId from, Role campaign, bool granted)
    {
        if (Role != campaign) return;
        _ballot.Add(from, granted);
        CountVotes();
    }

    private void CountVotes()
    {
        if (_ballot.IsWon(Voters))
        {
            if (Role == Role.PreCandidate) BecomeCandidate(isTransfer: false);
            else BecomeLeader();
        }
        else if (_ballot.IsLost(Voters))
        {
            BecomeFollower(Term, ReplicaId.None);
        }
    }
}
