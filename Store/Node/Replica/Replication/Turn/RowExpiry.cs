using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Removes expired rows. The leader proposes the removal, so every replica removes the same rows at the same entry.
/// Used only within the replica's turn.
/// </summary>
internal sealed class RowExpiry(Replica replica, GroupClock clock)
{
    /// <summary>
    /// The maximum number of rows that one entry removes, about a millisecond of work. The next removal is proposed
    /// only after the previous one is applied, so that other entries can get in between.
    /// </summary>
    internal const int MostRows = 1000;

    // The removal entry that is currently in flight.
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

    /// <summary>Whether expired rows need removing now and this replica, as leader, must propose the removal.</summary>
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
