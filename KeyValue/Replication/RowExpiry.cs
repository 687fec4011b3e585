using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Removes rows whose deadline has come. The leader proposes it, and every replica removes the same rows at the same entry.
/// Belongs to the replica's turn.
/// </summary>
internal sealed class RowExpiry(Replica replica, GroupClock clock)
{
    /// <summary>Rows that one entry removes, which takes about a millisecond. The next entry follows when it is applied, so
    /// that other entries come between them.</summary>
    internal const int MostRows = 1000;

    // The entry that removes rows at present.
    private EntryId? _underWay;

    /// <summary>Rows with a deadline at or before this group time may be removed.</summary>
    private long DueUntil => clock.Present - GroupClock.SlackMilliseconds;

    /// <summary>Whether a silent group has to wake: to remove rows, or to write the time into its log.</summary>
    public bool NeedsWaking => IsDue || replica.Now >= clock.NextWriteInSilence;

    /// <summary>When a silent group has to wake next, by this node's clock; null if no row has a deadline.</summary>
    public TimeSpan? NextAt
    {
        get
        {
            long next = replica.State.NextDeadlineMilliseconds;
            if (next == long.MaxValue) return null;
            TimeSpan due = clock.WhenPresentIs(next + GroupClock.SlackMilliseconds);
            return clock.NextWriteInSilence < due ? clock.NextWriteInSilence : due;
        }
    }

    /// <summary>Whether rows are to be removed now and this replica is the one to propose it.</summary>
    private bool IsDue => clock.IsLeading && !replica.State.IsFrozen && replica.State.HasRemovable(DueUntil);

    public void Propose()
    {
        RaftNode core = replica.Core;
        if (_underWay is { } entry && entry.Term == core.Term && entry.Index > core.LastApplied) return;
        _underWay = null;
        if (!IsDue || replica.Maintenance.Hold.IsOn) return;
        replica.Maintenance.Hold.NoteProposal();
        var command = new CommandBatchWriter();
        command.AddUnsessioned(Operation.Expire(DueUntil, MostRows));
        if (core.Propose(command.ToArray(), replica.Now, out entry) == ProposeOutcome.Appended) _underWay = entry;
    }

    /// <summary>
    /// Called after entries are applied. Proposes another removal if the last one reached its row limit.
    /// </summary>
    public void GoOn()
    {
        if (_underWay is { } entry && entry.Index <= replica.Core.LastApplied && replica.State.FoundMostDue) Propose();
    }
}
