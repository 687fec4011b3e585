namespace Orleans.Raft.Core;

/// <summary>
/// One replica of one Raft group. It is deterministic and single-threaded, and leaves all I/O to its caller, the
/// "driver". Every input carries monotonic time, and all resulting work comes out of <see cref="TakeReady"/>. Call that
/// method after each input or batch of inputs, until <see cref="HasReady"/> is false.
/// </summary>
internal sealed partial class RaftNode
{
    private readonly RaftOptions _options;
    private readonly RaftLog _log;
    private readonly FaultPoints _faults;
    private readonly ElectionTimer _election;

    // The latest time any input carried.
    private TimeSpan _now;

    /// <summary>Starts a replica from what its disk holds.</summary>
    /// <param name="now">Monotonic time; all later inputs measure from the same origin.</param>
    /// <exception cref="ArgumentException">The options have problems; the message lists them.</exception>
    /// <exception cref="InvariantViolationException">The recovered state contradicts itself.</exception>
    public RaftNode(RaftOptions options, RaftState recovered, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(recovered);
        IReadOnlyList<string> problems = options.Validate();
        if (problems.Count > 0) throw new ArgumentException(string.Join(' ', problems), nameof(options));

        _options = options;
        _faults = options.Faults;
        _election = new ElectionTimer(options, now);
        _now = now;
        _log = new RaftLog(recovered.Snapshot);
        _configurations = new ConfigurationHistory(recovered.Snapshot.Index, recovered.Configuration, _faults);
        Recover(recovered);
        _writes = new LogWrites(_log, recovered.HardState, _faults);
        _leading = new LeaderState(this, options, _outbox);
        _forwardedReads = new ForwardedReads(options);

        // The replica may have confirmed a leader's lease just before the restart, so it refuses to vote for one
        // election timeout.
        if (Term > Term.Zero && !_faults.Has(FaultPoint.PromiseForgottenByRestart)) _election.HearLeader(now);
        else _election.Restart(now);
        if (Voters.IsOnly(Id)) BecomeCandidate(isTransfer: false);
    }

    public ReplicaId Id => _options.Id;

    /// <summary>Invariant: never goes back. Raft §5.1.</summary>
    public Term Term { get; private set; }

    public Role Role { get; private set; }

    /// <summary>The leader of <see cref="Term"/> if this replica knows it, else none.</summary>
    public ReplicaId Leader { get; private set; }

    /// <summary>Invariant: never falls, except across a restart. It may exceed <see cref="DurableIndex"/>.</summary>
    public LogIndex CommitIndex { get; private set; }

    /// <summary>Invariant: at most <see cref="CommitIndex"/>. A snapshot that is accepted raises it.</summary>
    public LogIndex LastApplied { get; private set; }

    /// <summary>The last entry of the log, durable or not.</summary>
    public EntryId LastEntry => _log.Last;

    /// <summary>The last entry that was dropped from memory; zero if none was dropped.</summary>
    public EntryId Compacted => _log.Compacted;

    /// <summary>The first index kept in memory; one past <see cref="LastEntry"/> if none is.</summary>
    public LogIndex FirstKept => _log.FirstKept;

    /// <summary>Payload bytes of the entries kept in memory.</summary>
    public long LogBytes => _log.Bytes;

    /// <summary>
    /// How many messages were refused: malformed, without a valid sender, or of a kind that the core or its role does
    /// not accept.
    /// </summary>
    public long RefusedMessages { get; private set; }

    /// <summary>
    /// The time at which this follower starts an election unless it hears from its leader. Null if this replica is
    /// not a follower or has no leader.
    /// </summary>
    public TimeSpan? FollowsUntil => Role == Role.Follower && !Leader.IsNone ? _election.Deadline : null;

    /// <summary>The time at which this leader's next heartbeat is due. Null if this replica does not lead.</summary>
    public TimeSpan? NextHeartbeatAt => Role == Role.Leader ? _leading.NextHeartbeatAt : null;

    /// <summary>
    /// How many times longer than usual this replica waits before it campaigns, or gives up leading for lack of
    /// answers: 1 to 1,000. The driver raises it while its own process runs late. Leases and the refusal of votes do
    /// not depend on it, so the replicas of a group need not agree on it.
    /// </summary>
    public double Slowness
    {
        get => _election.Slowness;
        set => _election.Slowness =
            value is >= 1 and <= 1000 ? value : throw new ArgumentOutOfRangeException(nameof(value));
    }

    internal RaftLog Log => _log;

    internal ReplicaId VotedFor => _votedFor;

    /// <summary>
    /// Checks the timeouts. It may be called at any rate, because the node compares <paramref name="now"/> with its
    /// deadlines instead of counting ticks.
    /// </summary>
    public void Tick(TimeSpan now)
    {
        Advance(now);
        if (IsSilent) return;
        if (Role == Role.Leader) TickLeader();
        else TickOthers();
    }

    /// <summary>Takes a message from another replica of the group. Lost, late, repeated and reordered ones do no
    /// harm.</summary>
    /// <exception cref="InvariantViolationException">Safety is already broken: two leaders in one term, or a committed
    /// entry contradicted.</exception>
    public void Step(ReplicaId from, RaftMessage message, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(message);
        Advance(now);
        if (from == Id || from.IsNone || !MessageRules.IsWellFormed(message) || IsTooEarly(message))
        {
            Refuse();
            return;
        }

        if (IsAnswerOfStranger(from, message)) return;
        if (IsSilent)
        {
            if (_silence.IsOldNews(message, Term)) return;
            Awaken();
        }

        switch (message)
        {
            case PreVote request: AnswerPreVote(from, request); return;
            case RequestVote request: AnswerRequestVote(from, request); return;
            case PreVoteReply { Granted: true } reply: HandlePreVoteGranted(from, reply); return;
        }

        if (message.Term < Term)
        {
            AnswerOlderTerm(from, message);
            return;
        }

        if (message.Term > Term) BecomeFollower(message.Term, ReplicaId.None);
        switch (Role)
        {
            case Role.Leader: StepLeader(from, message); break;
            case Role.Follower: StepFollower(from, message); break;
            default: StepCandidate(from, message); break;
        }
    }

    /// <summary>The next committed entries to apply, from <see cref="LastApplied"/> on; more may follow after these.
    /// Empty if there are none.</summary>
    /// <param name="maxBytes">The most payload bytes to return. A single larger entry is returned alone.</param>
    public ReadOnlyMemory<LogEntry> NextCommitted(int maxBytes)
    {
        if (LastApplied == CommitIndex) return default;
        LogIndex first = LastApplied.Next();
        if (_faults.Has(FaultPoint.ApplySkipsEntry) && first < CommitIndex) first = first.Next();
        return _log.Slice(first, CommitIndex, maxBytes);
    }

    /// <summary>A copy of all entries after <see cref="LastApplied"/>, committed or not.</summary>
    public LogEntry[] CopyUnapplied() =>
        LastApplied < _log.LastIndex ? _log.Range(LastApplied.Next(), _log.LastIndex).ToArray() : [];

    /// <summary>
    /// Reports that all entries up to <paramref name="index"/> are applied to the state machine. An index that a
    /// snapshot already covers is ignored.
    /// </summary>
    public void Applied(LogIndex index)
    {
        Invariant.Require(index <= CommitIndex, $"{Id} applied {index}, but its commit index is only {CommitIndex}");
        LastApplied = LogIndex.Max(LastApplied, index);
    }

    /// <summary>
    /// Forgets entries up to and including <paramref name="upTo"/> in memory. Entries that are not durable yet stay
    /// until a later call. Slices handed out before stay valid.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">
    /// Some of these entries are not applied yet; nothing was forgotten.
    /// </exception>
    public void Compact(LogIndex upTo)
    {
        if (upTo > LastApplied)
            throw new ArgumentOutOfRangeException(nameof(upTo),
                $"Cannot compact the log up to {upTo}: entries are applied only up to {LastApplied}.");
        _log.Compact(LogIndex.Min(upTo, DurableIndex));
        _configurations.Compact(_log.Compacted.Index);
    }

    private void Advance(TimeSpan now) => _now = now > _now ? now : _now;

    private void Refuse() => RefusedMessages++;

    private void SetTerm(Term term)
    {
        Invariant.Require(term > Term, $"{Id} cannot change its term from {Term} to {term}: terms must increase");
        Term = term;
        _silence.BeginTerm();
        _votedFor = ReplicaId.None;
        _outbox.DropHeld();
        _agreement.Reset(CommitIndex);
    }

    private void SetLeader(ReplicaId leader)
    {
        if (Leader == leader) return;
        Leader = leader;
        _forwardedReads.FailAll(_outbox.Next);
    }

    // Reply so that a leader of an older term learns our term and steps down. Otherwise a replica whose term is ahead
    // of all others could never rejoin, because nobody votes for it while that leader is alive.
    private void AnswerOlderTerm(ReplicaId from, RaftMessage message)
    {
        switch (message)
        {
            case AppendEntries or Heartbeat or InstallSnapshot or FallSilent:
                SendWhenTermIsDurable(
                    from, new AppendEntriesRejection(Term, LogIndex.Zero, Term.Zero, new LogIndex(1)));
                break;
            case ReadIndexRequest request: HandleReadIndexRequest(from, request); break;
            default: break; // A late reply, or a late TimeoutNow.
        }
    }
}
