namespace Orleans.Raft.Core;

// An idle group needs neither messages nor ticks. Its leader and followers agree to "fall silent": heartbeats and
// election timers stop until some event wakes a replica again. A silent follower assumes that its leader's node is
// alive. The driver monitors node liveness on behalf of all groups.
internal sealed partial class RaftNode
{
    private Silence _silence;

    /// <summary>
    /// Whether this replica is silent: it ignores ticks until some event wakes it. A silent leader has no lease.
    /// </summary>
    public bool IsSilent => _silence.IsOn;

    /// <summary>Whether this leader has offered silence in its latest round. The next round voids that offer.</summary>
    public bool IsOfferingSilence =>
        Role == Role.Leader && !IsSilent && _silence.Round != 0 && _silence.Round == _leading.Rounds.Latest;

    /// <summary>
    /// While the driver sets this, a leader that has offered silence repeats its latest heartbeat instead of starting a round.
    /// Followers that have accepted ignore the repetition, and the others hear their leader as often as ever.
    /// </summary>
    public bool KeepsOfferOpen
    {
        get => _silence.KeepsOfferOpen;
        set => _silence.KeepsOfferOpen = value;
    }

    /// <summary>
    /// Whether the replica may fall silent. Default false. The driver sets it when it has no work of its own under way.
    /// It must then call <see cref="SuspectLeader"/> whenever the leader's node may be gone.
    /// </summary>
    public bool MayFallSilent
    {
        get => _silence.IsAllowed;
        set => _silence.IsAllowed = value;
    }

    /// <summary>
    /// Called by the driver when the replica has been idle for a while. If all followers are up to date, the leader
    /// asks them to fall silent, at most once per heartbeat round. The leader itself falls silent once all have
    /// accepted.
    /// </summary>
    /// <param name="absent">
    /// Members whose nodes are unreachable. They are not asked, which is safe because a returning replica finds the
    /// leader by campaigning. The remaining members must form a quorum.
    /// </param>
    public void OfferSilence(ReadOnlySpan<ReplicaId> absent, TimeSpan now)
    {
        Advance(now);
        ulong round = _leading.Rounds.Latest;
        if (Role != Role.Leader || !_silence.MayOffer(round)) return;
        foreach (Progress progress in Followers.All) progress.IsAbsent = absent.Contains(progress.Id);
        if (!IsLeaderSettled()) return;
        _silence.NoteOffer(round);
        foreach (Progress progress in Followers.All)
        {
            if (!progress.IsAbsent) Send(progress.Id, new FallSilent(Term, _log.Last, _silence.Round));
        }

        FallSilentIfAllDo();
    }

    /// <summary>
    /// Reports that the leader's node may be down or has restarted. A silent follower wakes and campaigns within an
    /// election timeout unless it hears the leader. This wait is shorter than usual, because the node has already been
    /// quiet. A <see cref="Slowness"/> above 1 lengthens it, as it does for a follower that is awake. The report may be
    /// wrong and may come at any time: the follower still keeps its promise not to vote.
    /// </summary>
    public void SuspectLeader(TimeSpan now)
    {
        Advance(now);
        if (!IsSilent || Role == Role.Leader || _faults.Has(FaultPoint.SilentFollowerNeverWakes)) return;
        _silence.End();
        _election.RestartSoon(_now);
    }

    /// <summary>
    /// Wakes a silent replica because of an event outside the core. A leader starts a heartbeat round at once.
    /// </summary>
    public void Wake(TimeSpan now)
    {
        Advance(now);
        if (IsSilent) Awaken();
    }

    // The whole log is committed, applied and durable, and no message or read is waiting.
    private bool IsSettled => CommitIndex == _log.LastIndex && LastApplied == CommitIndex
        && DurableIndex == _log.LastIndex && !IsWriteDue && !_writes.HasInFlight && IsTermDurable && !_outbox.HasHeld
        && !Configuration.IsNone && !Configuration.IsJoint
        && _leading.Reads.IsEmpty && _forwardedReads.IsEmpty;

    private bool IsLeaderSettled() => IsSettled && CommitIndex >= _leading.NoOpIndex && !IsTransferringLeadership
        && !_leading.Sender.IsDue && Followers.AreUpToDate(_log.LastIndex);

    private void HandleFallSilent(ReplicaId from, FallSilent offer)
    {
        FollowLeader(from);
        RequireAgreesWithCommitted(offer.Last);
        if (offer.Last != _log.Last) return;

        // Raft §5.3: logs that end with the same entry are identical. The leader's whole log is committed, so this log
        // is too.
        _agreement.Extend(offer.Last.Index);
        AdvanceCommit(offer.Last.Index);
        if (!MayFallSilent || !IsSettled) return;
        _silence.Begin(offer.Round);
        Send(from, new FallenSilent(Term, offer.Round));
    }

    private void HandleFallenSilent(Progress progress, FallenSilent reply)
    {
        if (reply.Round > _leading.Rounds.Latest)
        {
            Refuse();
            return;
        }

        progress.LastHeard = _now;
        progress.SilentRound = reply.Round;
        if (reply.Round == _silence.Round && reply.Round == _leading.Rounds.Latest) FallSilentIfAllDo();
    }

    private void FallSilentIfAllDo()
    {
        if (!MayFallSilent || !IsLeaderSettled() || !Followers.AreSilent(Voters, _silence.Round)) return;
        _silence.Begin(_silence.Round);
        if (!_faults.Has(FaultPoint.LeaseOutlivesSilence)) _leading.Rounds.EndLease();
    }

    // On waking, a leader sends heartbeats at once, and a follower acts as if it had just heard from its leader.
    private void Awaken()
    {
        if (Role == Role.Leader)
        {
            _silence.End();
            _leading.Wake(_now);
            return;
        }

        if (_faults.Has(FaultPoint.SilentFollowerNeverWakes)) return;
        _silence.End();
        _election.HearLeader(_now);
    }
}
