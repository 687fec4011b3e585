using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Tells the node's <see cref="CopyPace"/> how long entries take to become durable here. A follower sees no callers,
/// but their writes wait for this. Used only within the replica's turn.
/// </summary>
internal sealed class FlushTimer(Replica replica)
{
    // The entry that is being timed, and the end of the turn that appended it.
    private (LogIndex Index, TimeSpan Since)? _timed;

    public void EndTurn()
    {
        (LogIndex durable, LogIndex last) = (replica.Core.DurableIndex, replica.Core.LastEntry.Index);
        // A new leader may have replaced the entry with a shorter log.
        if (_timed is { } timed && durable >= LogIndex.Min(timed.Index, last))
        {
            TimeSpan now = replica.Now;
            replica.Host.CopyPace.NoteLatency(now - timed.Since, now);
            _timed = null;
        }
        if (_timed is null && durable < last && replica.Group != GroupId.Meta) _timed = (last, replica.Now);
    }
}
