namespace Orleans.Raft.Core;

/// <summary>A leader's attempt to hand its leadership to a follower. Thesis §3.10.</summary>
internal sealed class LeadershipTransfer(RaftOptions options, HeartbeatRounds rounds, Outbox outbox)
{
    private TimeSpan _deadline;
    private bool _timeoutNowWasSent;

    public ReplicaId Target { get; private set; }

    public bool IsUnderWay => !Target.IsNone;

    /// <summary>See <see cref="RaftNode.HasLease"/>.</summary>
    public bool RulesOutLease =>
        (IsUnderWay || _timeoutNowWasSent) && !options.Faults.Has(FaultPoint.LeaseKeptThroughTransfer);

    public void Begin(ReplicaId target, TimeSpan now)
    {
        Target = target;
        _deadline = now + options.ElectionTimeout;
        if (!options.Faults.Has(FaultPoint.LeaseKeptThroughTransfer)) rounds.EndLease();
    }

    // Repeated for every heartbeat that the target answers, in case a message is lost. The target acts only once.
    public void SendTimeoutNowIfCaughtUp(Progress progress, Term term, LogIndex lastIndex)
    {
        if (progress.Id != Target || progress.Match < lastIndex) return;
        outbox.Send(progress.Id, new TimeoutNow(term));
        _timeoutNowWasSent = true;
    }

    public void AbortIfOverdue(TimeSpan now)
    {
        if (IsUnderWay && now >= _deadline) End();
    }

    public void EndLeadership()
    {
        End();
        _timeoutNowWasSent = false;
    }

    // Only a round that starts after the transfer has ended gives a new lease.
    private void End()
    {
        Target = ReplicaId.None;
        rounds.EndLease();
    }
}
