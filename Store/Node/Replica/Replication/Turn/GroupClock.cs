using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Advances the group time, the replicated clock that determines when sessions and rows expire. Once a leader needs the
/// time, it counts on its own clock and writes the result into the log. Used only within the replica's turn.
/// </summary>
internal sealed class GroupClock(Replica replica)
{
    /// <summary>
    /// How far the time in the log may lag when a row gets a deadline. Rows live this much longer, so that none expires
    /// early.
    /// </summary>
    public const int SlackMilliseconds = 20;

    /// <summary>How often the leader writes the time to the log while any row has a deadline.</summary>
    private static readonly TimeSpan DeadlinePeriod = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How often a silent group writes the time. A restart of all its replicas loses at most this much time.
    /// </summary>
    private static readonly TimeSpan SilentPeriod = TimeSpan.FromMinutes(1);

    // The node's clock and the group time at the moment when this leader started counting. Invariant: it stays the same
    // for the rest of the term. The count must not stop, because followers go on estimating it.
    private (TimeSpan At, long GroupTimeMilliseconds)? _start;

    // When this replica last wrote the time to the log. Null if it has not since its election or the last merge step.
    private TimeSpan? _advancedAt;

    // The last group time that this replica applied, and when it did so. Set only while rows have deadlines. The leader
    // had already reached that time, so an estimate based on it runs ahead of the leader only by clock drift.
    private (TimeSpan At, long GroupTimeMilliseconds)? _applied;

    // The term of the leader that wrote the time in _applied. A later leader may resume from an earlier time if it was
    // restarted.
    private Term _appliedTerm;

    /// <summary>
    /// Whether this replica leads and has applied all entries of earlier leaders, so that it knows the group time.
    /// </summary>
    public bool IsLeading => replica.Core.Role == Role.Leader && replica.State.LastApplied.Term == replica.Core.Term;

    /// <summary>When the leader of a silent group must write the time again; null if it need not.</summary>
    public TimeSpan? NextWriteInSilence =>
        IsLeading && HasDeadlines && !replica.State.IsFrozen ? _advancedAt + SilentPeriod : null;

    private (TimeSpan At, long GroupTimeMilliseconds)? Applied =>
        _appliedTerm == replica.State.TimeTerm ? _applied : null;

    /// <summary>Whether any session or row depends on the time.</summary>
    public bool IsNeeded => HasDeadlines || replica.State.SessionCount > 0;

    // Prepared writes count too, because their time to live is already running. This can stay true after the last row
    // with a deadline was deleted, and for longer on a follower than on the leader.
    public bool HasDeadlines =>
        replica.State.NextDeadlineMilliseconds != long.MaxValue || replica.State.Transactions.PreparedCount > 0;

    /// <summary>
    /// A lower bound for the current group time, apart from the drift of this node's clock. 0 if this replica has no
    /// estimate.
    /// </summary>
    public long Present => (_start ?? Applied) is { } known
        ? known.GroupTimeMilliseconds + (long)(replica.Now - known.At).TotalMilliseconds
        : 0;

    /// <summary>The time on this node's clock at which <see cref="Present"/> reaches the given group time.</summary>
    public TimeSpan WhenPresentIs(long groupTimeMilliseconds)
    {
        const double Forever = 1e14;
        return (_start ?? Applied) is { } known
            ? known.At + TimeSpan.FromMilliseconds(
                Math.Min(Forever, groupTimeMilliseconds - known.GroupTimeMilliseconds))
            : replica.Now;
    }

    /// <summary>Forgets the earlier measurement when a new leadership begins.</summary>
    public void Restart() => _start = null;

    /// <summary>
    /// Appends an entry with the present time, if it is due: twenty times per session timeout while there are sessions,
    /// and every second while rows have deadlines.
    /// </summary>
    public void Advance()
    {
        if (replica.Core.Role != Role.Leader) _start = null;
        else if (IsNeeded) WriteIfDue();
    }

    /// <summary>
    /// Called before each proposal. Logs the time if that is overdue, because the group was silent, frozen or without
    /// sessions. Otherwise the proposal's session would be stamped with an old time, and could expire at the next tick.
    /// </summary>
    public void CatchUp()
    {
        if (replica.Core.Role == Role.Leader && (_start is not null || IsNeeded)) WriteIfDue();
    }

    /// <summary>
    /// Ensures that the time in the log lags by at most <see cref="SlackMilliseconds"/>. False if the time is not known
    /// yet or the log has no room; then nothing that depends on the time may be appended.
    /// </summary>
    public bool BringUpToDate()
    {
        if (!TryStart()) return false;
        return replica.Now - _advancedAt < TimeSpan.FromMilliseconds(SlackMilliseconds) || Write();
    }

    /// <summary>
    /// Makes the next <see cref="BringUpToDate"/> write the time. A frozen group ignores the times in its log, so those
    /// written before a thaw do not count. And a takeover needs a time that was logged after the source froze;
    /// otherwise the source's rows could expire early.
    /// </summary>
    public void NoteMergeStep() => _advancedAt = null;

    /// <summary>Moves the count forward for a test, and logs it. <see cref="BringUpToDate"/> must have succeeded.
    /// </summary>
    public void SkipTo(long groupTimeMilliseconds)
    {
        if (Present >= groupTimeMilliseconds) return;
        _start = (replica.Now, groupTimeMilliseconds);
        Write();
    }

    /// <summary>Called after each turn to record the latest applied group time.</summary>
    public void NoteApplied()
    {
        if (!HasDeadlines)
        {
            _applied = null;
            return;
        }
        long time = replica.State.GroupTimeMilliseconds;
        if (Applied is { } known)
        {
            // A new leader keeps the estimate that it made as a follower. It applied the previous leader's last entries
            // late, so an estimate based on them would lag.
            bool isStarting = replica.Core.Role == Role.Leader && _start is null;
            // With deadlines, the time is logged at least once a minute. After a much longer gap, the estimate dates
            // from before the present deadlines, and this node's clock may have drifted ahead since.
            bool isAfterGap = time - known.GroupTimeMilliseconds > 2 * SilentPeriod.TotalMilliseconds;
            if (known.GroupTimeMilliseconds == time || (isStarting && !isAfterGap)) return;
        }
        _applied = (replica.Now, time);
        _appliedTerm = replica.State.TimeTerm;
    }

    private void WriteIfDue()
    {
        GroupState state = replica.State;
        if (!TryStart() || state.IsFrozen) return;
        bool hasDeadlines = HasDeadlines;
        var period = TimeSpan.FromMilliseconds(state.Limits.SessionTimeoutMilliseconds / 20.0);
        if (hasDeadlines && period > DeadlinePeriod) period = DeadlinePeriod;
        bool isFirst = hasDeadlines && _advancedAt is null;
        if (isFirst || replica.Now - (_advancedAt ?? _start!.Value.At) >= period) Write();
    }

    private bool TryStart()
    {
        if (_start is not null) return true;
        if (!IsLeading) return false;
        // Start at 1 or later, because ChangeKeeper uses an entry with time 0 to mark a group as watched.
        _start = (replica.Now, Math.Max(1, Math.Max(replica.State.GroupTimeMilliseconds, Present)));
        _advancedAt = null;
        return true;
    }

    private bool Write()
    {
        TimeSpan now = replica.Now;
        long groupTime = replica.Faults.Has(FaultPoint.GroupTimeFromLocalClock) ? (long)now.TotalMilliseconds : Present;
        var command = new CommandBatchWriter();
        command.AddUnsessioned(Operation.AdvanceTime(groupTime));
        if (replica.Core.Propose(command.ToArray(), now, out _) != ProposeOutcome.Appended) return false;
        _advancedAt = now;
        return true;
    }
}
