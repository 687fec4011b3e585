namespace Orleans.Raft.Core;

/// <summary>A leader's view of one follower. Lives for one term of leadership. Raft figure 2, "volatile state on
/// leaders".</summary>
internal sealed class Progress(ReplicaId id, LogIndex next, TimeSpan now, FaultPoints faults)
{
    private readonly Deque<InFlightAppend> _inFlight = new();

    public ReplicaId Id { get; } = id;

    /// <summary>The follower's position in the current <see cref="VoterSet"/>; -1 if it does not vote.</summary>
    public int VoterPosition { get; set; } = -1;

    /// <summary>
    /// The follower was removed from the configuration in force. It still gets entries, so that it learns of its
    /// removal.
    /// </summary>
    public bool IsLeaving { get; set; }

    /// <summary>The follower's match index. Invariant: never decreases, and is less than <see cref="Next"/>.</summary>
    public LogIndex Match { get; private set; }

    public LogIndex Next { get; private set; } = next;

    public ReplicationState State { get; private set; } = ReplicationState.Probe;

    public long InFlightBytes { get; private set; }

    public int InFlightAppends => _inFlight.Count;

    /// <summary>
    /// When the follower last answered in this term. It starts at the leader's election, so that each follower has an
    /// election timeout to answer.
    /// </summary>
    public TimeSpan LastHeard { get; set; } = now;

    /// <summary>The latest heartbeat round that the follower answered; 0 if none.</summary>
    public ulong AckedRound { get; set; }

    /// <summary>The latest round in which the follower fell silent; 0 if none.</summary>
    public ulong SilentRound { get; set; }

    /// <summary>Whether the follower's node does not answer. Such a follower is not asked to fall silent.</summary>
    public bool IsAbsent { get; set; }

    /// <summary>
    /// Whether a probe is unanswered. No more appends are sent until the follower answers either the probe or a
    /// heartbeat that was sent after it.
    /// </summary>
    public bool ProbeIsOut { get; private set; }

    /// <summary>The number of the latest heartbeat round when the probe was sent.</summary>
    public ulong ProbeRound { get; private set; }

    /// <summary>
    /// In state Replicate, the round whose answer will show whether earlier appends arrived; 0 if none is pending.
    /// </summary>
    public ulong CheckRound { get; private set; }

    /// <summary>The last index sent before <see cref="CheckRound"/>.</summary>
    public LogIndex CheckIndex { get; private set; }

    public void BecomeProbe(LogIndex next)
    {
        EnterState(ReplicationState.Probe);
        Next = LogIndex.Max(next, Match.Next());
    }

    public void BecomeReplicate()
    {
        EnterState(ReplicationState.Replicate);
        Next = Match.Next();
    }

    public void BecomeSnapshot() => EnterState(ReplicationState.Snapshot);

    public void ProbeSent(ulong round)
    {
        ProbeIsOut = true;
        ProbeRound = round;
    }

    public void AppendSent(LogIndex last, long bytes)
    {
        _inFlight.PushBack(new InFlightAppend(last, bytes));
        InFlightBytes += bytes;
        Next = last.Next();
    }

    /// <summary>Records the last index sent before a round, to compare it with the follower's answer.</summary>
    public void CheckWith(ulong round)
    {
        if (State != ReplicationState.Replicate || CheckRound != 0) return;
        CheckRound = round;
        CheckIndex = Next.Previous();
    }

    public void EndCheck() => CheckRound = 0;

    /// <summary>Records that the follower's log is durable up to an index; false if that was already known.</summary>
    public bool Acknowledge(LogIndex match)
    {
        if (match <= Match && !faults.Has(FaultPoint.MatchIndexLowered)) return false;
        Match = match;
        Next = LogIndex.Max(Next, match.Next());
        while (_inFlight.Count > 0 && _inFlight[0].Last <= match) InFlightBytes -= _inFlight.PopFront().Bytes;
        return true;
    }

    private void EnterState(ReplicationState state)
    {
        State = state;
        _inFlight.Clear();
        InFlightBytes = 0;
        ProbeIsOut = false;
        CheckRound = 0;
    }

    private readonly record struct InFlightAppend(LogIndex Last, long Bytes);
}
