namespace Orleans.Raft.Core;

// Changes of the group's members. They run one at a time, through joint consensus if voters change. Raft §6; Thesis §4.
internal sealed partial class RaftNode
{
    private readonly ConfigurationHistory _configurations;

    /// <summary>The latest configuration in the log, committed or not. Raft §6.</summary>
    public Configuration Configuration => _configurations.InForce;

    /// <summary>Whether <see cref="Configuration"/> is known to be committed; else a new leader may undo it.</summary>
    public bool IsConfigurationCommitted => _configurations.InForceIndex <= CommitIndex;

    private VoterSet Voters => _configurations.Voters;

    // Thesis §4.2.2: a removed voter may campaign until its removal is committed. It may hold the only copy of the
    // entry that removes it. It would then refuse to vote for the others, whose logs are shorter, and could block every
    // election. It does not count its own vote.
    private bool MayCampaign => Configuration.IsVoter(Id)
        || (!IsConfigurationCommitted && _configurations.Before.IsVoter(Id))
        || (_faults.Has(FaultPoint.LearnerCampaigns) && Configuration.IsLearner(Id));

    /// <summary>
    /// Begins a change if this replica leads. Adding or removing learners takes one entry. Changing voters goes through
    /// a joint configuration, which ends automatically once it is committed. A leader that removes itself steps down
    /// when the removal is committed, and tells another voter to campaign.
    /// </summary>
    public MembershipAnswer ChangeMembership(MembershipChange change, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(change);
        Wake(now);
        if (WhyNotNow() is { } reason) return reason;
        Followers.NoteCommit(CommitIndex, _now);
        if (!Configuration.TryChange(change, out Configuration target, out string problem))
            return Refused(MembershipOutcome.Invalid, problem);
        if (WhyNot(change, target) is { } refusal) return refusal;
        bool changesVoters = !target.HasVotersOf(Configuration);
        AppendConfiguration(changesVoters ? Configuration.JoinedWith(target) : target);
        MembershipAnswer answer = new(MembershipOutcome.Accepted, _log.Last, null);
        if (_faults.Has(FaultPoint.JointLeftUncommitted) && changesVoters) AppendConfiguration(Configuration.Left());
        return answer;
    }

    private MembershipAnswer? WhyNotNow()
    {
        if (Role != Role.Leader) return Refused(MembershipOutcome.NotLeader, $"{Id} does not lead.");
        if (CommitIndex < _leading.NoOpIndex && !_faults.Has(FaultPoint.ChangeBeforeOwnTermCommitted))
            return Refused(MembershipOutcome.NotReady, $"{Id} has committed nothing in {Term} yet.");
        if (Followers.HasJustWoken(AnswersJudgedAt) && !Followers.QuorumAnsweredLately(Voters, _now))
            return Refused(MembershipOutcome.NotReady, $"{Id} was silent, and no quorum has answered it since.");
        bool isUnderWay = !IsConfigurationCommitted || Configuration.IsJoint;
        if (isUnderWay && !_faults.Has(FaultPoint.TwoChangesInFlight))
            return Refused(MembershipOutcome.ChangeInFlight, $"{Configuration} is still under way.");
        if (IsTransferringLeadership)
            return Refused(MembershipOutcome.Busy, $"{Id} hands leadership to {_leading.Transfer.Target}.");
        return IsUnflushedFull(0) || _leading.IsUncommittedFull(0)
            ? Refused(MembershipOutcome.Busy, $"{Id} holds too many entries that are not committed or not flushed.")
            : null;
    }

    private MembershipAnswer? WhyNot(MembershipChange change, Configuration target)
    {
        foreach (ReplicaId promoted in change.Promote)
        {
            if (Followers.Find(promoted) is { } progress && Followers.IsCaughtUp(progress, _now)) continue;
            return Refused(MembershipOutcome.NotCaughtUp, $"{promoted} lags by more than {_options.ElectionTimeout}.");
        }

        if (target.HasVotersOf(Configuration)) return null;
        int answering = target.Voters.Count(voter => voter.Id == Id || Followers.IsAnswering(voter.Id, _now));
        return 2 * answering > target.Voters.Count
            ? null
            : Refused(MembershipOutcome.NoMajority,
                $"Of {target.Voters.Count} voters only {answering} answered within {_options.ElectionTimeout}.");
    }

    private static MembershipAnswer Refused(MembershipOutcome outcome, string problem) =>
        new(outcome, EntryId.Zero, problem);

    private void AppendConfiguration(Configuration configuration) =>
        AppendOwn(EntryKind.Configuration, configuration.Encode());

    // Called when an append, a truncation or a snapshot has changed the configuration in force.
    private void UseConfiguration()
    {
        if (Role == Role.Leader) Followers.Use(Configuration, Voters, _log.LastIndex.Next(), _now);
        TellConfiguration();
    }

    private void TellConfiguration() => _outbox.Next.Configuration =
        new ConfigurationInForce(Configuration, _configurations.InForceIndex, IsConfigurationCommitted);

    // Takes the next step of a change once its configuration is committed. An earlier leader may have started the
    // change.
    private void FinishChange()
    {
        if (!IsConfigurationCommitted) return;
        if (Configuration.IsJoint) AppendConfiguration(Configuration.Left());
        else if (!Configuration.IsVoter(Id)) HandOver();
    }

    // Tells the voter with the longest log to campaign. If that fails, a normal election follows. During a transfer,
    // its target is told instead, because two simultaneous candidates may both lose.
    private void HandOver()
    {
        _leading.SendHeartbeats();
        ReplicaId target = MayLead(_leading.Transfer.Target) ? _leading.Transfer.Target : ReplicaId.None;
        Progress? next = Followers.All.Where(progress => target.IsNone ? MayLead(progress.Id) : progress.Id == target)
            .MaxBy(progress => progress.Match);
        if (next is not null) Send(next.Id, new TimeoutNow(Term));
        BecomeFollower(Term, ReplicaId.None);
    }

    // Without a configuration, a replica knows neither whose votes count nor where its log starts. It can still vote:
    // it has promised nothing, and every log is at least as up to date as its own.
    private bool IsTooEarly(RaftMessage message) => Configuration.IsNone
        && message is not (AppendEntries or Heartbeat or InstallSnapshot or ReadIndexReply or PreVote or RequestVote);

    // Requests go only to members, so an answer from a non-member comes from a replica that was removed since. Ignore
    // it and its term. There are two exceptions in the current term: a leader checks its own list, which includes
    // removed followers, and a follower's leader may not be in its configuration yet.
    private bool IsAnswerOfStranger(ReplicaId from, RaftMessage message)
    {
        if (message.Term == Term && (Role == Role.Leader || from == Leader)) return false;
        bool isAnswer = message is AppendEntriesReply or AppendEntriesRejection or HeartbeatReply or PreVoteReply
            or RequestVoteReply or ReadIndexReply or FallenSilent;
        return isAnswer && !Configuration.TryFind(from, out _) && !_faults.Has(FaultPoint.RemovedReplicaCounted);
    }
}
