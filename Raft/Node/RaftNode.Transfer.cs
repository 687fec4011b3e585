namespace Orleans.Raft.Core;

// Leadership transfer. Thesis §3.10.
public sealed partial class RaftNode
{
    public bool IsTransferringLeadership => _leading.Transfer.IsUnderWay;

    /// <summary>
    /// Starts handing leadership to <paramref name="target"/>: brings its log up to date, then tells it to campaign.
    /// Until it wins, or an election timeout has passed, proposals are Busy. This replaces a pending transfer to
    /// another replica.
    /// </summary>
    /// <returns>False, and nothing changes, if this replica does not lead, or the target is itself, unknown, a learner
    /// or leaving.</returns>
    public bool TransferLeadership(ReplicaId target, TimeSpan now)
    {
        Wake(now);
        if (Role != Role.Leader || !MayLead(target) || Followers.Find(target) is not { } progress) return false;
        if (_leading.Transfer.Target == target) return true;
        _leading.Transfer.Begin(target, _now);
        _leading.Transfer.SendTimeoutNowIfCaughtUp(progress, Term, _log.LastIndex);
        return true;
    }

    // False for a learner, and for a voter that the current change removes.
    private bool MayLead(ReplicaId replica) => Configuration.Voters.Any(voter => voter.Id == replica);
}
