namespace Orleans.Raft.Core;

// Leadership transfer. Thesis §3.10.
internal sealed partial class RaftNode
{
    public bool IsTransferringLeadership => _leading.Transfer.IsUnderWay;

    /// <summary>
    /// Starts transferring leadership to <paramref name="target"/>: brings its log up to date, then tells it to
    /// campaign. Proposals are refused as Busy until the target wins or an election timeout has passed. This replaces
    /// any pending transfer to another replica.
    /// </summary>
    /// <returns>
    /// False if this replica is not the leader, or if the target is this replica, is unknown, is a learner or is being
    /// removed. Nothing changes in that case.
    /// </returns>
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
