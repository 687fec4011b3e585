namespace Orleans.Raft.Core;

// A follower's side of replication. Raft §5.3, §7.
internal sealed partial class RaftNode
{
    private readonly Agreement _agreement = new();

    private LogIndex Agreed => LogIndex.Max(_agreement.Index, CommitIndex);

    private void TickOthers()
    {
        _forwardedReads.FailOverdue(_now, _outbox.Next);
        if (_election.IsDue(_now)) Campaign();
    }

    private void BecomeFollower(Term term, ReplicaId leader)
    {
        if (term > Term) SetTerm(term);
        if (Role == Role.Leader)
        {
            _leading.End(Term);
            _election.Restart(_now);
        }

        if (Role == Role.Candidate) _outbox.DropHeldVoteRequests();
        Role = Role.Follower;
        SetLeader(leader);
    }

    private void StepFollower(ReplicaId from, RaftMessage message)
    {
        switch (message)
        {
            case AppendEntries append: HandleAppendEntries(from, append); break;
            case Heartbeat heartbeat: HandleHeartbeat(from, heartbeat); break;
            case InstallSnapshot install: HandleInstallSnapshot(from, install); break;
            case FallSilent offer: HandleFallSilent(from, offer); break;
            case TimeoutNow: HandleTimeoutNow(); break;
            case ReadIndexRequest request: HandleReadIndexRequest(from, request); break;
            case ReadIndexReply reply: _forwardedReads.HandleReply(reply, _outbox.Next); break;
            case RequestVoteReply or PreVoteReply: break; // Late: the election is over.
            case AppendEntriesReply or AppendEntriesRejection or HeartbeatReply or FallenSilent:
                break; // A late reply from when this replica was the leader of this term.
            default: Refuse(); break;
        }
    }

    private void FollowLeader(ReplicaId leader)
    {
        Invariant.Require(Leader.IsNone || Leader == leader, $"two leaders in {Term}: {Leader} and {leader}");
        SetLeader(leader);
        _silence.End();
        _election.HearLeader(_now);
    }

    private void HandleHeartbeat(ReplicaId from, Heartbeat heartbeat)
    {
        FollowLeader(from);
        AdvanceCommit(LogIndex.Min(heartbeat.Commit, CommitBound(Agreed)));
        SendWhenTermIsDurable(from, new HeartbeatReply(Term, heartbeat.Round, Agreed));
    }

    private void HandleAppendEntries(ReplicaId from, AppendEntries append)
    {
        FollowLeader(from);
        if (Configuration.IsNone)
        {
            AskForSnapshot(from, append.Previous.Index);
            return;
        }

        ReadOnlySpan<LogEntry> entries = append.Entries.Span;
        LogIndex last = append.Previous.Index + (ulong)entries.Length;

        // The leader has every entry that is committed here, so only the later ones can conflict.
        RequireAgreesWithCommitted(append.Previous);
        while (!entries.IsEmpty && entries[0].Index <= CommitIndex)
        {
            RequireAgreesWithCommitted(entries[0].Id);
            entries = entries[1..];
        }

        if (append.Previous.Index > CommitIndex && !HasPrevious(append.Previous))
        {
            Reject(from, append.Previous.Index);
            return;
        }

        // Only a real conflict truncates: a late message must not undo what a newer one appended.
        while (!entries.IsEmpty && entries[0].Index <= _log.LastIndex
            && _log.TermAt(entries[0].Index) == entries[0].Term && !_faults.Has(FaultPoint.LogTruncatedOnMatch))
            entries = entries[1..];
        if (!entries.IsEmpty)
        {
            long bytes = RaftLog.PayloadBytes(entries);
            if (IsUnflushedFull(bytes)) return; // Drop it. The next heartbeat reply makes the leader resend.
            if (entries[0].Index <= _log.LastIndex) TruncateFrom(entries[0].Index);
            AppendToLog(entries, bytes);
        }

        _agreement.Extend(last);
        AdvanceCommit(LogIndex.Min(append.LeaderCommit, CommitBound(last)));
        Acknowledge(last);
    }

    private bool HasPrevious(EntryId previous) => _log.TryTermAt(previous.Index, out Term term)
        && (term == previous.Term || _faults.Has(FaultPoint.PreviousTermUnchecked));

    // A follower commits only entries known to match the leader's, even if the leader has committed more.
    private LogIndex CommitBound(LogIndex agreed) =>
        _faults.Has(FaultPoint.CommitPastMatch) ? _log.LastIndex : agreed;

    private void RequireAgreesWithCommitted(EntryId entry)
    {
        if (entry.Index > CommitIndex || !_log.TryTermAt(entry.Index, out Term term)) return;
        Invariant.Require(term == entry.Term,
            $"a committed entry conflicts with the leader's log: {Id} committed {entry.Index} of {term}; "
            + $"the leader of {Term} has {entry.Term} there");
    }

    private void Reject(ReplicaId from, LogIndex rejected)
    {
        bool isShort = rejected > _log.LastIndex;
        LogIndex first = isShort
            ? _log.LastIndex.Next()
            : LogIndex.Max(_log.FirstOfTermAt(rejected), CommitIndex.Next());
        Term conflict = isShort ? Term.Zero : _log.TermAt(rejected);
        SendWhenTermIsDurable(from, new AppendEntriesRejection(Term, rejected, conflict, first));
    }

    // A new replica needs a snapshot before any entries: the log holds neither the group's first members nor the data
    // that it may have started with.
    private void AskForSnapshot(ReplicaId from, LogIndex rejected) =>
        SendWhenTermIsDurable(from, new AppendEntriesRejection(Term, rejected, Term.Zero, LogIndex.Zero));

    private void HandleInstallSnapshot(ReplicaId from, InstallSnapshot install)
    {
        FollowLeader(from);
        EntryId snapshot = install.Snapshot;
        RequireAgreesWithCommitted(snapshot);
        bool hasIt = _log.TryTermAt(snapshot.Index, out Term term) && term == snapshot.Term;
        bool isNewer = snapshot.Index > CommitIndex || _faults.Has(FaultPoint.SnapshotOverNewerState);
        if (isNewer && !hasIt) ResetToSnapshot(snapshot, install.Configuration);
        else if (snapshot.Index > CommitIndex) AdvanceCommit(snapshot.Index);
        _agreement.Extend(snapshot.Index);
        Acknowledge(snapshot.Index);
    }

    private void AdvanceCommit(LogIndex index)
    {
        if (index <= CommitIndex) return;
        Invariant.Require(index <= _log.LastIndex, $"{Id} cannot commit {index}: its log ends at {_log.Last}");
        if (Role == Role.Leader) _leading.NoteCommitted(_log.PayloadBytes(CommitIndex.Next(), index));
        bool wasCommitted = IsConfigurationCommitted;
        CommitIndex = index;
        if (wasCommitted || !IsConfigurationCommitted) return;
        Followers.NoteConfigurationCommitted(_now);
        TellConfiguration();
    }

    private void Acknowledge(LogIndex last)
    {
        _agreement.OweAcknowledgement(last);
        SendOwedAcknowledgement(atLeast: last);
    }

    // Acknowledgements are cumulative, so one covers all entries that became durable meanwhile.
    private void SendOwedAcknowledgement(LogIndex atLeast)
    {
        if (!_agreement.OwesAcknowledgement || Role != Role.Follower || Leader.IsNone || !IsTermDurable) return;
        LogIndex match = _faults.Has(FaultPoint.AcknowledgementBeforeFlush)
            ? Agreed
            : LogIndex.Min(Agreed, DurableIndex);
        if (match < atLeast) return;
        Send(Leader, new AppendEntriesReply(Term, match));
        _agreement.NoteAcknowledged(match);
    }
}
