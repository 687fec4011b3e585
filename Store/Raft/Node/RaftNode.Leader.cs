namespace Orleans.Raft.Core;

// Leading: the no-op, proposals, CheckQuorum, commitment. Raft §5.3, §5.4.2, §8; Thesis §6.2.
internal sealed partial class RaftNode
{
    private readonly LeaderState _leading;

    private Followers Followers => _leading.Followers;

    /// <summary>
    /// Appends a command if this replica is the leader. <see cref="ProposeOutcome.Appended"/> is not a guarantee: the
    /// command takes effect only if the entry identified by <paramref name="id"/> is committed.
    /// </summary>
    /// <param name="payload">Must not change afterwards.</param>
    /// <param name="id">The id of the new entry; zero if nothing was appended.</param>
    public ProposeOutcome Propose(ReadOnlyMemory<byte> payload, TimeSpan now, out EntryId id) =>
        Propose(EntryKind.Command, payload, now, out id);

    /// <summary>Appends an <see cref="EntryKind.Level"/> entry, under the same rules as a command.</summary>
    public ProposeOutcome ProposeLevel(ReadOnlyMemory<byte> payload, TimeSpan now) =>
        Propose(EntryKind.Level, payload, now, out _);

    /// <summary>Whether a leader's uncommitted entries, and those that it has not flushed, leave room for more bytes.</summary>
    public bool HasRoomFor(long bytes) => !_leading.IsUncommittedFull(bytes) && !IsUnflushedFull(bytes);

    private ProposeOutcome Propose(EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now, out EntryId id)
    {
        Wake(now);
        id = EntryId.Zero;
        if (Role != Role.Leader) return ProposeOutcome.NotLeader;
        if (IsTransferringLeadership || !HasRoomFor(payload.Length)) return ProposeOutcome.Busy;
        AppendOwn(kind, payload);
        id = _log.Last;
        return ProposeOutcome.Appended;
    }

    /// <summary>
    /// Gives up leadership of the term, for example because the disk hangs, and does not campaign for a full randomised
    /// election timeout. A replica that does not lead only puts off campaigning.
    /// </summary>
    public void StepDown(TimeSpan now)
    {
        Advance(now);
        _silence.End();
        if (Role != Role.Follower) BecomeFollower(Term, ReplicaId.None);
        _election.Restart(_now);
    }

    /// <summary>
    /// The leader's view of a follower or learner. Null if this replica is not the leader or does not know that
    /// follower.
    /// </summary>
    public ProgressInfo? GetProgress(ReplicaId follower) =>
        Role == Role.Leader && Followers.Find(follower) is { } progress ? Followers.InfoOf(progress, _now) : null;

    private void BecomeLeader()
    {
        Invariant.Require(Role == Role.Candidate,
            $"{Id} cannot become the leader of {Term}: its role is {Role}, not Candidate");
        Invariant.Require(IsTermDurable && _votedFor == Id,
            $"{Id} cannot become the leader of {Term} before its own vote is durable");
        Role = Role.Leader;
        SetLeader(Id);
        _leading.Begin(Voters, _now);
        AppendOwn(EntryKind.NoOp, default);
    }

    private void AppendOwn(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        var entry = new LogEntry(Term, _log.LastIndex.Next(), kind, payload);
        AppendToLog(new ReadOnlySpan<LogEntry>(in entry), payload.Length);
        _leading.NoteAppended(payload.Length);
    }

    /// <summary>The moment for which answers are judged, so that a slow leader waits Slowness timeouts.</summary>
    private TimeSpan AnswersJudgedAt => _now - (_options.ElectionTimeout * (Slowness - 1));

    private void TickLeader()
    {
        TimeSpan judged = AnswersJudgedAt;
        if (!Followers.HasJustWoken(judged) && !Followers.QuorumAnsweredLately(Voters, judged))
        {
            BecomeFollower(Term, ReplicaId.None);
            return;
        }

        _leading.Transfer.AbortIfOverdue(_now);
        if (KeepsOfferOpen && IsOfferingSilence) _leading.RepeatRoundIfDue(_now);
        if (!_leading.StartRoundIfDue(_now)) return;
        if (IsConfigurationCommitted) Followers.DropRemoved(_configurations.InForceIndex, _now);
        Followers.NoteCommit(CommitIndex, _now);
    }

    private void StepLeader(ReplicaId from, RaftMessage message)
    {
        Progress? progress = Followers.Find(from);
        switch (message)
        {
            case AppendEntriesReply reply when progress is not null: HandleAppendReply(progress, reply); break;
            case AppendEntriesRejection refusal when progress is not null:
                _leading.Sender.HandleRejection(progress, refusal, _now);
                break;
            case HeartbeatReply reply when progress is not null: HandleHeartbeatReply(progress, reply); break;
            case FallenSilent reply when progress is not null: HandleFallenSilent(progress, reply); break;
            case AppendEntriesReply or AppendEntriesRejection or HeartbeatReply or FallenSilent:
                break; // Late: the sender was removed.
            case ReadIndexRequest request: HandleReadIndexRequest(from, request); break;
            case RequestVoteReply or PreVoteReply or ReadIndexReply: break; // Late: we already won.
            case AppendEntries or Heartbeat or InstallSnapshot or FallSilent: // Raft §5.2: safety is already lost.
                Invariant.Fail($"two leaders in {Term}: {Id} and {from}");
                break;
            default: Refuse(); break;
        }
    }

    // Raft §5.4.2: only an entry of the leader's own term commits by counting. Earlier entries commit with it.
    private void CommitByCounting()
    {
        LogIndex own = _faults.Has(FaultPoint.LeaderCountsUnflushed) ? _log.LastIndex : DurableIndex;
        LogIndex reached = Followers.MatchedByQuorum(Voters, own);
        if (reached <= CommitIndex) return;
        if (reached < _leading.NoOpIndex && !_faults.Has(FaultPoint.CommitByOlderTerm)) return;
        AdvanceCommit(reached);
        FinishChange();
    }
}
