using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Advances the group's time, by which sessions and rows expire. The leader measures the time since its election on its
/// own clock, and writes the result into the log. Belongs to the replica's turn.
/// </summary>
internal sealed class GroupClock(Replica replica)
{
    /// <summary>
    /// How far the time in the log may lag when a row gets a deadline. Rows live this much longer, so that none expires
    /// early.
    /// </summary>
    public const int SlackMilliseconds = 20;

    /// <summary>How often the time goes into the log while rows have deadlines.</summary>
    private static readonly TimeSpan DeadlinePeriod = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How often a silent group writes the time. A restart of all its replicas loses at most this much time.
    /// </summary>
    private static readonly TimeSpan SilentPeriod = TimeSpan.FromMinutes(1);

    // The group's time and this node's, when this replica began to lead.
    private (TimeSpan At, long GroupTimeMilliseconds)? _start;

    // When this leadership last wrote the time into the log.
    private TimeSpan? _advancedAt;

    // While rows have deadlines: the last group time applied, and when. The leader had reached that time already, so
    // counting on from it never runs ahead of the leader.
    private (TimeSpan At, long GroupTimeMilliseconds)? _applied;

    // The term of the leader that wrote that time. A later leader may go on from an earlier time, if it was restarted.
    private Term _appliedTerm;

    /// <summary>
    /// Whether this replica leads and has applied all that earlier leaders wrote, so that it knows the time.
    /// </summary>
    public bool IsLeading => replica.Core.Role == Role.Leader && replica.State.LastApplied.Term == replica.Core.Term;

    /// <summary>When the leader of a silent group must write the time again; null if it need not.</summary>
    public TimeSpan? NextWriteInSilence =>
        IsLeading && HasDeadlines && !replica.State.IsFrozen ? _advancedAt + SilentPeriod : null;

    private (TimeSpan At, long GroupTimeMilliseconds)? Applied =>
        _appliedTerm == replica.State.TimeTerm ? _applied : null;

    // Prepared writes count too, because their time to live is already running.
    public bool HasDeadlines =>
        replica.State.NextDeadlineMilliseconds != long.MaxValue || replica.State.Transactions.PreparedCount > 0;

    /// <summary>A lower bound for the current group time; 0 if this replica has no estimate.</summary>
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
    /// Appends an entry with the present time, if it is due: twenty times per session timeout, and every second while
    /// rows have deadlines.
    /// </summary>
    public void Advance()
    {
        GroupState state = replica.State;
        bool hasDeadlines = HasDeadlines;
        if (replica.Core.Role != Role.Leader || (!hasDeadlines && (state.SessionCount == 0 || state.IsFrozen)))
        {
            // The clock stops without sessions, or the next session would start out old. It also stops in a frozen
            // group. It never stops while rows have deadlines.
            _start = null;
            return;
        }
        if (!TryStart() || state.IsFrozen) return;
        var period = TimeSpan.FromMilliseconds(state.Limits.SessionTimeoutMilliseconds / 20.0);
        if (hasDeadlines && period > DeadlinePeriod) period = DeadlinePeriod;
        bool isFirst = hasDeadlines && _advancedAt is null;
        if (isFirst || replica.Now - (_advancedAt ?? _start!.Value.At) >= period) Write();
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

    /// <summary>After a turn: takes note of the time that was applied.</summary>
    public void NoteApplied()
    {
        if (!HasDeadlines)
        {
            // The leader's clock may stand still from now on.
            _applied = null;
            return;
        }
        long time = replica.State.GroupTimeMilliseconds;
        if (Applied is { } known)
        {
            // A new leader keeps the measurement that it made as a follower. Its last entries were applied late.
            bool isStarting = replica.Core.Role == Role.Leader && _start is null;
            if (known.GroupTimeMilliseconds == time || isStarting) return;
        }
        _applied = (replica.Now, time);
        _appliedTerm = replica.State.TimeTerm;
    }

    private bool TryStart()
    {
        if (_start is not null) return true;
        if (!IsLeading) return false;
        // The time begins at 1, because an entry with time 0 is the mark of a watched group (ChangeKeeper).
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
