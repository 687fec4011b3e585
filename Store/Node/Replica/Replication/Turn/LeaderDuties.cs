using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The work that a leader does without a request: it advances the group's time, raises its level, removes expired rows
/// and resolves overdue transactions. A follower only keeps track, so that it can take over. Used only within the
/// replica's turn.
/// </summary>
internal sealed class LeaderDuties
{
    private readonly Replica _replica;
    private readonly OverdueTransactions _overdue;

    public LeaderDuties(Replica replica)
    {
        _replica = replica;
        _overdue = new OverdueTransactions(replica);
        Clock = new GroupClock(replica);
        Expiry = new RowExpiry(replica, Clock);
        Level = new GroupLevel(replica);
    }

    public GroupClock Clock { get; }

    public RowExpiry Expiry { get; }

    public GroupLevel Level { get; }

    /// <summary>Does the work that is due. A silent group wakes only for its rows' deadlines.</summary>
    public void Tick()
    {
        if (_replica.Core.IsSilent && Expiry.NeedsWaking) _replica.Core.Wake(_replica.Now);
        if (_replica.Core.IsSilent) return;
        Clock.Advance();
        Level.Raise();
        Expiry.Propose();
        _overdue.Tick();
    }

    /// <summary>Takes the next step towards a group time that a test wants to skip to.</summary>
    /// <param name="findGoal">Gets the group and its present time.</param>
    /// <returns>Whether this replica leads, and has removed all rows that expire until then.</returns>
    public bool SkipTo(Func<GroupDescriptor, long, long> findGoal)
    {
        if (!Clock.IsLeading) return false;
        if (!Clock.HasDeadlines) return true;
        if (_replica.Core.IsSilent) _replica.Core.Wake(_replica.Now);
        if (!Clock.BringUpToDate()) return false;
        GroupState state = _replica.State;
        long goal = findGoal(state.Descriptor, Clock.Present);
        Clock.SkipTo(goal);
        Expiry.Propose();
        return state.GroupTimeMilliseconds >= goal && !state.HasRemovable(goal - GroupClock.SlackMilliseconds);
    }
}
