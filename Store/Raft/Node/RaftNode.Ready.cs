namespace Orleans.Raft.Core;

// Hands the pending work to the driver.
internal sealed partial class RaftNode
{
    private readonly Outbox _outbox = new();

    /// <summary>
    /// Whether <see cref="TakeReady"/> has work to return. Committed entries come from <see cref="NextCommitted"/>
    /// instead.
    /// </summary>
    public bool HasReady =>
        _outbox.HasWork || _leading.Sender.IsDue || IsWriteDue || IsReadRoundDue || _forwardedReads.HasUnsent;

    /// <summary>Takes all pending work. The result is valid until the next call.</summary>
    public Ready TakeReady()
    {
        if (_leading.Sender.IsDue) _leading.Sender.Replicate(Followers);
        if (IsReadRoundDue) _leading.StartReadRound(_now);
        if (_forwardedReads.HasUnsent) Send(Leader, _forwardedReads.TakeRequest(Term, _now));
        return _outbox.Take(_writes.Take(Term, _votedFor, CommitIndex));
    }

    private void Send(ReplicaId to, RaftMessage message) => _outbox.Send(to, message);
}
