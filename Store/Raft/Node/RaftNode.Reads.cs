namespace Orleans.Raft.Core;

// Linearizable reads by confirming leadership, and leases. Raft §8; Thesis §6.4.
internal sealed partial class RaftNode
{
    private readonly ForwardedReads _forwardedReads;

    /// <summary>
    /// Asks for the index that must be applied before a linearizable read. The answer comes in
    /// <see cref="Ready.ReadsReady"/> or <see cref="Ready.ReadsFailed"/>. A follower asks its leader. The read fails at
    /// once if no leader is known, and after an election timeout if the leader does not answer.
    /// </summary>
    public void ReadIndex(ulong requestId, TimeSpan now)
    {
        Wake(now);
        if (Role == Role.Leader) _leading.Reads.AddOwn(requestId);
        else if (Leader.IsNone) _outbox.Next.ReadsFailed.Add(requestId);
        else _forwardedReads.Add(requestId);
    }

    /// <summary>
    /// Adds the leader's own confirmation of a round. The driver must have checked, after the round started, that the
    /// replica still owns its storage. A round from another term is ignored.
    /// </summary>
    public void ConfirmRound(ulong round, TimeSpan now)
    {
        Advance(now);
        if (Role == Role.Leader && _leading.Rounds.ConfirmOwn(round)) _leading.ConfirmRounds(Voters, _now);
    }

    /// <summary>
    /// Whether a linearizable read may be served now from the applied state, without a heartbeat round. Call this at
    /// the moment the read is answered.
    /// </summary>
    /// <remarks>
    /// A lease starts at the send time of the latest round that a quorum has answered, and lasts one election timeout
    /// minus the drift margin. During that time no follower in the quorum votes for another replica, except in a
    /// leadership transfer. There is therefore no lease during a transfer. Once a <see cref="TimeoutNow"/> has been
    /// sent, there is no lease for the rest of the term, because that message may arrive arbitrarily late. A silent
    /// leader has no lease until it wakes and completes a round.
    /// </remarks>
    public bool HasLease(TimeSpan now)
    {
        if (!_faults.Has(FaultPoint.LeaseKeptThroughPause)) Advance(now);
        bool outlives = IsSilent && _faults.Has(FaultPoint.LeaseOutlivesSilence);
        return Role == Role.Leader && !_leading.Transfer.RulesOutLease && LastApplied >= _leading.NoOpIndex
            && _leading.Rounds.LeaseStart is { } start
            && (_now - start < _options.ElectionTimeout - _options.LeaseDriftMargin || outlives);
    }

    /// <summary>
    /// Whether this replica leads and has committed an entry of its own term. Before that, a leader does not know how
    /// far the log was committed (Raft §8).
    /// </summary>
    public bool LeadsAndKnowsCommitIndex =>
        Role == Role.Leader && (CommitIndex >= _leading.NoOpIndex || _faults.Has(FaultPoint.ReadIndexBeforeNoOp));

    private bool IsReadRoundDue => LeadsAndKnowsCommitIndex && _leading.Reads.NeedsRound;

    private void HandleReadIndexRequest(ReplicaId from, ReadIndexRequest request)
    {
        if (Role == Role.Leader && _leading.Reads.TryAddForwarded(from, request)) return;
        Send(from, new ReadIndexReply(Term, request.BootNonce, request.Number, LogIndex.Zero));
    }
}
