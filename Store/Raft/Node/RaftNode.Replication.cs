namespace Orleans.Raft.Core;

// How a leader handles its followers' answers; EntrySender decides what to send. Raft §5.3; Thesis §10.2.1.
internal sealed partial class RaftNode
{
    /// <summary>
    /// Reports that the driver has stopped sending a snapshot to a follower, whether it arrived or not. The answer to
    /// the next heartbeat shows whether another attempt is needed.
    /// </summary>
    public void ReportSnapshotEnded(ReplicaId follower, TimeSpan now)
    {
        Advance(now);
        if (Role != Role.Leader || Followers.Find(follower) is not { State: ReplicationState.Snapshot } progress)
            return;
        progress.BecomeProbe(progress.Match.Next());
        progress.ProbeSent(_leading.Rounds.Latest);
    }

    private void HandleAppendReply(Progress progress, AppendEntriesReply reply)
    {
        if (reply.MatchIndex > _log.LastIndex)
        {
            Refuse();
            return;
        }

        progress.LastHeard = _now;
        bool isNew = progress.Acknowledge(reply.MatchIndex);
        switch (progress.State)
        {
            // Any new acknowledgement shows where the logs agree, even if it does not answer the pending probe.
            case ReplicationState.Probe when isNew || reply.MatchIndex >= progress.Next.Previous():
                progress.BecomeReplicate();
                break;
            case ReplicationState.Snapshot when progress.Match >= Compacted.Index:
                progress.BecomeReplicate();
                break;
        }

        _leading.Sender.IsDue = true;
        if (!isNew) return;
        CommitByCounting();
        _leading.Transfer.SendTimeoutNowIfCaughtUp(progress, Term, _log.LastIndex);
    }

    private void HandleHeartbeatReply(Progress progress, HeartbeatReply reply)
    {
        if (reply.Round > _leading.Rounds.Latest)
        {
            Refuse();
            return;
        }

        progress.LastHeard = _now;
        _leading.Sender.ResendIfLost(progress, reply);
        if (reply.Round > progress.AckedRound)
        {
            progress.AckedRound = reply.Round;
            _leading.ConfirmRounds(Voters, _now);
        }

        _leading.Transfer.SendTimeoutNowIfCaughtUp(progress, Term, _log.LastIndex);
    }
}
