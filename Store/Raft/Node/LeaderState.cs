namespace Orleans.Raft.Core;

/// <summary>
/// The state that only a leader uses. This class handles gaining and losing leadership, and runs the heartbeat rounds
/// that confirm reads and renew the lease. One instance serves all terms, because round numbers must keep increasing.
/// </summary>
internal sealed class LeaderState
{
    private readonly RaftNode _node;
    private readonly RaftOptions _options;
    private readonly Outbox _outbox;
    private long _uncommittedBytes;

    public LeaderState(RaftNode node, RaftOptions options, Outbox outbox)
    {
        _node = node;
        _options = options;
        _outbox = outbox;
        Followers = new Followers(options);
        Rounds = new HeartbeatRounds(options.Faults);
        Sender = new EntrySender(node, options, Rounds, outbox);
        Transfer = new LeadershipTransfer(options, Rounds, outbox);
    }

    public Followers Followers { get; }

    public HeartbeatRounds Rounds { get; }

    public EntrySender Sender { get; }

    public LeadershipTransfer Transfer { get; }

    public LeaderReads Reads { get; } = new();

    public TimeSpan NextHeartbeatAt { get; private set; }

    /// <summary>
    /// The index of this leader's first entry. Earlier entries are never committed by counting replicas. Raft §5.4.2.
    /// </summary>
    public LogIndex NoOpIndex { get; private set; }

    /// <summary>Starts a leadership. Call it before the no-op is appended.</summary>
    public void Begin(VoterSet voters, TimeSpan now)
    {
        NoOpIndex = _node.Log.LastIndex.Next();
        Followers.BeginLeadership(NoOpIndex, now);
        Followers.Use(_node.Configuration, voters, NoOpIndex, now);
        _uncommittedBytes = _node.Log.PayloadBytes(_node.CommitIndex.Next(), _node.Log.LastIndex);
        NextHeartbeatAt = now + _options.HeartbeatInterval;
        Rounds.BeginLeadership();
    }

    public void End(Term term)
    {
        Reads.FailAll(term, _outbox.Next);
        Rounds.EndLease();
        _outbox.Next.RoundToConfirm = 0;
        Transfer.EndLeadership();
        Followers.All.Clear();
        Sender.IsDue = false;
    }

    public bool IsUncommittedFull(long moreBytes) =>
        _uncommittedBytes > 0 && _uncommittedBytes + moreBytes > _options.MaxUncommittedBytes;

    public void NoteAppended(long bytes)
    {
        _uncommittedBytes += bytes;
        Sender.IsDue = true;
    }

    public void NoteCommitted(long bytes) => _uncommittedBytes -= bytes;

    /// <summary>Starts the periodic round of heartbeats; false if it is not due.</summary>
    public bool StartRoundIfDue(TimeSpan now)
    {
        if (now < NextHeartbeatAt) return false;
        NextHeartbeatAt = now + _options.HeartbeatInterval;
        StartRound(now);
        foreach (Progress progress in Followers.All) progress.CheckWith(Rounds.Latest);
        return true;
    }

    /// <summary>Takes the place of the periodic round. It is safe, because the network may also repeat a heartbeat.</summary>
    public void RepeatRoundIfDue(TimeSpan now)
    {
        if (now < NextHeartbeatAt) return;
        NextHeartbeatAt = now + _options.HeartbeatInterval;
        SendHeartbeats();
    }

    /// <summary>
    /// Starts a heartbeat round when a silent leader wakes. There is no lease until a quorum has answered.
    /// </summary>
    public void Wake(TimeSpan now)
    {
        Followers.NoteWoken(now);
        Rounds.EndLease();
        NextHeartbeatAt = now + _options.HeartbeatInterval;
        StartRound(now);
    }

    public void ConfirmRounds(VoterSet voters, TimeSpan now)
    {
        ulong reached = Followers.ConfirmedByQuorum(voters, Rounds.OwnConfirmed);
        if (Rounds.ConfirmByQuorum(reached, now)) Reads.Confirm(reached, _node.Term, _outbox.Next);
    }

    public void StartReadRound(TimeSpan now)
    {
        bool usesEarlier = _options.Faults.Has(FaultPoint.ReadUsesEarlierRound) && Rounds.HasUnconfirmed;
        if (!usesEarlier) StartRound(now);
        Reads.WaitFor(Rounds.Latest, _node.CommitIndex);
    }

    public void SendHeartbeats()
    {
        foreach (Progress progress in Followers.All)
        {
            LogIndex commit = LogIndex.Min(_node.CommitIndex, progress.Match);
            _outbox.Send(progress.Id, new Heartbeat(_node.Term, commit, Rounds.Latest));
        }
    }

    private void StartRound(TimeSpan now)
    {
        Rounds.Start(now);
        SendHeartbeats();
        _outbox.Next.RoundToConfirm = Rounds.Latest;
    }
}
