namespace Orleans.Raft.Core;

// Vote requests are answered the same way whatever the role. Raft §5.2, §5.4.1; Thesis §4.2.3, §9.6.
internal sealed partial class RaftNode
{
    // Written with the term; see RaftNode.Persistence for when it is durable.
    private ReplicaId _votedFor;

    private bool HeardLeaderLately => Role == Role.Leader
        || (_election.RefusesVotes(_now) && !_faults.Has(FaultPoint.VoteWhileLeaderLives));

    private void AnswerPreVote(ReplicaId from, PreVote request)
    {
        bool isLeaderless = request.Term > Term && !HeardLeaderLately;
        bool granted = isLeaderless && IsUpToDate(request.Last);
        // Another replica misses the leader too, and cannot win while this one has the longer log.
        if (isLeaderless && !granted) _election.Hurry();
        Send(from, new PreVoteReply(granted ? request.Term : Term, granted));
    }

    private void AnswerRequestVote(ReplicaId from, RequestVote request)
    {
        // A removed replica that acts on an old TimeoutNow must not disrupt the group.
        bool isTransfer = request.IsLeadershipTransfer && Configuration.IsVoter(from);
        bool isSticky = HeardLeaderLately && !isTransfer;
        if (request.Term > Term)
        {
            // Do not disrupt a live leader: ignore the request, including its higher term.
            if (isSticky) return;
            BecomeFollower(request.Term, ReplicaId.None);
        }

        bool hasVote = _votedFor.IsNone || _faults.Has(FaultPoint.TwoVotesInOneTerm);
        bool isFree = _votedFor == from || (hasVote && Leader.IsNone && !isSticky);
        if (request.Term < Term || !isFree || !IsUpToDate(request.Last))
        {
            Send(from, new RequestVoteReply(Term, Granted: false));
            return;
        }

        if (Role == Role.PreCandidate) BecomeFollower(Term, ReplicaId.None);
        _votedFor = from;
        _election.Restart(_now);
        var vote = new RequestVoteReply(Term, Granted: true);
        if (_faults.Has(FaultPoint.VoteBeforeDurable)) Send(from, vote);
        else SendWhenTermIsDurable(from, vote);
    }

    private bool IsUpToDate(EntryId last) =>
        last.IsAtLeastAsUpToDateAs(_log.Last) || _faults.Has(FaultPoint.UpToDateCheckDropped);
}
