namespace Orleans.Raft.Core;

// Tracks durable state and the messages that wait for it. Raft figure 2; Thesis §10.2.1.
internal sealed partial class RaftNode
{
    private readonly LogWrites _writes;

    /// <summary>
    /// The log is durable up to this index. It falls when entries are overwritten. A completed write counts only for
    /// entries that no later write overwrote.
    /// </summary>
    public LogIndex DurableIndex => _writes.DurableIndex;

    private bool IsTermDurable => _writes.IsDurable(Term, _votedFor);

    private bool IsWriteDue => _writes.IsDue(Term, _votedFor);

    /// <summary>
    /// Writes the commit index soon; normally it is written only along with other changes. A driver calls this before
    /// it relies on an applied entry, so that after a restart it applies that entry without waiting for a leader.
    /// </summary>
    public void PersistCommit() => _writes.RequestCommit();

    /// <summary>
    /// Reports that all writes up to <paramref name="number"/> are durable. Repeating it does nothing.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">No such write was handed out.</exception>
    public void PersistCompleted(ulong number, TimeSpan now)
    {
        _writes.Complete(number);
        Advance(now);
        if (IsTermDurable) _outbox.ReleaseHeld();
        switch (Role)
        {
            case Role.Leader: CommitByCounting(); break;
            case Role.Candidate when IsTermDurable && _ballot.Add(Id, granted: true): CountVotes(); break;
            case Role.Follower: SendOwedAcknowledgement(_agreement.NextToAcknowledge); break;
        }
    }

    private void Recover(RaftState recovered)
    {
        HardState state = recovered.HardState;
        EntryId last = recovered.Snapshot;
        Invariant.Require((last.Index.Value == 0) == (last.Term.Value == 0),
            $"the recovered snapshot {last} is invalid: its index and term must both be zero or both be positive");
        foreach (ref readonly LogEntry entry in recovered.Entries.Span)
        {
            Invariant.Require(entry.Index == last.Index.Next() && entry.Term >= last.Term && entry.Term > Term.Zero,
                $"the recovered log is invalid: entry {entry} cannot follow {last}");
            last = entry.Id;
        }

        Invariant.Require(last == EntryId.Zero || !recovered.Configuration.IsNone,
            $"the recovered log, which ends at {last}, has no initial configuration");
        _log.AppendRange(recovered.Entries.Span);
        _configurations.Append(recovered.Entries.Span);
        Invariant.Require(_log.Last.Term <= state.Term,
            $"the last recovered entry, {_log.Last}, has a higher term than the stored current term, {state.Term}");
        Invariant.Require(state.Commit <= _log.LastIndex,
            $"the recovered commit index {state.Commit} is beyond the log's last entry, {_log.Last}");
        Term = state.Term;
        _votedFor = state.VotedFor;
        CommitIndex = LogIndex.Max(state.Commit, recovered.Snapshot.Index);
        LastApplied = recovered.Snapshot.Index;
        _agreement.Reset(CommitIndex);
    }

    private bool IsUnflushedFull(long moreBytes) =>
        _writes.UnflushedBytes > 0 && _writes.UnflushedBytes + moreBytes > _options.MaxUnflushedBytes;

    private void AppendToLog(ReadOnlySpan<LogEntry> entries, long bytes)
    {
        _writes.Append(entries, bytes);
        if (_configurations.Append(entries)) UseConfiguration();
    }

    private void TruncateFrom(LogIndex index)
    {
        Invariant.Require(index > CommitIndex,
            $"{Id} cannot truncate its log at {index}: entries are committed up to {CommitIndex}");
        _writes.TruncateFrom(index);
        if (_configurations.TruncateFrom(index)) UseConfiguration();
    }

    private void ResetToSnapshot(EntryId snapshot, Configuration configuration)
    {
        _writes.ResetTo(snapshot, CommitIndex);
        CommitIndex = snapshot.Index;
        LastApplied = snapshot.Index;
        _configurations.Reset(snapshot.Index, configuration);
        UseConfiguration();
    }

    /// <summary>Sends a message that promises something about the present term, once term and vote are
    /// durable.</summary>
    private void SendWhenTermIsDurable(ReplicaId to, RaftMessage message)
    {
        if (IsTermDurable) Send(to, message);
        else _outbox.Hold(to, message);
    }
}
