namespace Orleans.Raft.Core;

/// <summary>
/// How far a follower's log agrees with the leader of its term, and how much of that it still has to acknowledge.
/// </summary>
internal sealed class Agreement
{
    // The index to acknowledge once it is durable, and the last index acknowledged in this term.
    private LogIndex _owed;
    private LogIndex _sent;

    /// <summary>The in-memory log matches the leader's up to this index; it may not be durable yet.</summary>
    public LogIndex Index { get; private set; }

    public bool OwesAcknowledgement { get; private set; }

    /// <summary>
    /// The index that must be durable before another acknowledgement is worth sending: one past the last acknowledged
    /// index, capped at the highest index that awaits acknowledgement.
    /// </summary>
    public LogIndex NextToAcknowledge => LogIndex.Min(_owed, _sent.Next());

    /// <summary>
    /// Resets the state for a new term. Committed entries match the log of any new leader. Raft §5.4.3.
    /// </summary>
    public void Reset(LogIndex commitIndex)
    {
        Index = commitIndex;
        OwesAcknowledgement = false;
        _owed = LogIndex.Zero;
        _sent = LogIndex.Zero;
    }

    public void Extend(LogIndex last) => Index = LogIndex.Max(Index, last);

    public void OweAcknowledgement(LogIndex last)
    {
        OwesAcknowledgement = true;
        _owed = LogIndex.Max(_owed, last);
    }

    public void NoteAcknowledged(LogIndex match)
    {
        _sent = LogIndex.Max(_sent, match);
        OwesAcknowledgement = match < _owed;
    }
}
