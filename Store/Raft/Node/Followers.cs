namespace Orleans.Raft.Core;

/// <summary>Tracks, on a leader, the progress of each follower and of the quorum as a whole.</summary>
internal sealed class Followers(RaftOptions options)
{
    private const int StackVoters = 32;

    private readonly RecentCommit _recentCommit = new(options.ElectionTimeout);

    // The leader's own position in the voter set; -1 if it is not a voter.
    private int _ownPosition = -1;
    private TimeSpan _configurationCommittedAt;

    // When the leader last woke from silence. It skips the quorum check for one election timeout after that, because
    // its followers had no heartbeats to answer while the group was silent.
    private TimeSpan? _wokeAt;

    public List<Progress> All { get; } = [];

    public void BeginLeadership(LogIndex noOpIndex, TimeSpan now)
    {
        All.Clear();
        _wokeAt = null;
        _recentCommit.BeginLeadership(noOpIndex, now);
    }

    public void NoteCommit(LogIndex commitIndex, TimeSpan now) => _recentCommit.Update(commitIndex, now);

    public void NoteConfigurationCommitted(TimeSpan now) => _configurationCommittedAt = now;

    public void NoteWoken(TimeSpan now) => _wokeAt = now;

    public bool HasJustWoken(TimeSpan now) => now - _wokeAt < options.ElectionTimeout;

    public Progress? Find(ReplicaId follower)
    {
        foreach (Progress progress in All)
        {
            if (progress.Id == follower) return progress;
        }

        return null;
    }

    // A leader replicates to all members. A removed member stays in the list until DropRemoved, but no longer counts
    // towards a quorum.
    public void Use(Configuration configuration, VoterSet voters, LogIndex next, TimeSpan now)
    {
        foreach (Member member in configuration.Members)
        {
            if (member.Id != options.Id && Find(member.Id) is null)
                All.Add(new Progress(member.Id, next, now, options.Faults));
        }

        foreach (Progress progress in All)
        {
            progress.IsLeaving = !configuration.TryFind(progress.Id, out _);
            progress.VoterPosition = voters.PositionOf(progress.Id);
        }

        _ownPosition = voters.PositionOf(options.Id);
        if (_ownPosition < 0 && options.Faults.Has(FaultPoint.RemovedLeaderCountsItself)) _ownPosition = 0;
    }

    // A follower is dropped once its removal is committed and it either has that entry or has failed to answer in time.
    public void DropRemoved(LogIndex committedConfiguration, TimeSpan now)
    {
        bool hadTime = now - _configurationCommittedAt >= options.ElectionTimeout;
        All.RemoveAll(progress => progress.IsLeaving
            && (progress.Match >= committedConfiguration || (hadTime && !HasAnsweredLately(progress, now))));
    }

    public ProgressInfo InfoOf(Progress progress, TimeSpan now) => new(progress.Match, progress.Next, progress.State,
        progress.InFlightAppends, progress.InFlightBytes, progress.VoterPosition >= 0, IsCaughtUp(progress, now),
        progress.IsAbsent, progress.LastHeard);

    // Thesis §4.2.1: the follower answers, and has everything that was committed at most one election timeout ago.
    public bool IsCaughtUp(Progress progress, TimeSpan now)
    {
        if (options.Faults.Has(FaultPoint.PromotedBeforeCaughtUp)) return true;
        return progress.Match >= _recentCommit.Index && HasAnsweredLately(progress, now);
    }

    // A new leader initialises LastHeard to the time of its election, so a recent value alone does not prove that the
    // follower has answered.
    public bool IsAnswering(ReplicaId replica, TimeSpan now) =>
        Find(replica) is { } progress && HasAnsweredLately(progress, now)
        && (progress.AckedRound > 0 || progress.Match > LogIndex.Zero);

    /// <summary>The highest index that a quorum has on disk.</summary>
    public LogIndex MatchedByQuorum(VoterSet voters, LogIndex own) =>
        new(ReachedByQuorum(voters, own.Value, static (progress, _) => progress.Match.Value));

    /// <summary>The latest round of heartbeats that a quorum has confirmed.</summary>
    public ulong ConfirmedByQuorum(VoterSet voters, ulong own) =>
        ReachedByQuorum(voters, own, static (progress, _) => progress.AckedRound);

    public bool QuorumAnsweredLately(VoterSet voters, TimeSpan now) => ReachedByQuorum(voters, own: 1,
        static (progress, since) => progress.LastHeard > since ? 1UL : 0, now - options.ElectionTimeout) == 1;

    /// <summary>Whether no follower is being removed, and all reachable followers have the whole log.</summary>
    public bool AreUpToDate(LogIndex lastIndex)
    {
        foreach (Progress progress in All)
        {
            if (progress.IsLeaving) return false;
            if (progress.IsAbsent) continue;
            if (progress.State != ReplicationState.Replicate || progress.Match != lastIndex) return false;
        }

        return true;
    }

    /// <summary>
    /// Whether all reachable followers agreed to go silent in the given round, and form a quorum with the leader.
    /// </summary>
    public bool AreSilent(VoterSet voters, ulong round)
    {
        foreach (Progress progress in All)
        {
            if (!progress.IsAbsent && progress.SilentRound != round) return false;
        }

        return ReachedByQuorum(voters, own: 1, static (progress, _) => progress.IsAbsent ? 0 : 1UL) == 1;
    }

    private bool HasAnsweredLately(Progress progress, TimeSpan now) =>
        now - progress.LastHeard < options.ElectionTimeout;

    // The time is passed through to valueOf, so that no caller allocates a closure.
    private ulong ReachedByQuorum(
        VoterSet voters, ulong own, Func<Progress, TimeSpan, ulong> valueOf, TimeSpan time = default)
    {
        Span<ulong> values = voters.Count <= StackVoters ? stackalloc ulong[voters.Count] : new ulong[voters.Count];
        values.Clear();
        foreach (Progress progress in All)
        {
            if (progress.VoterPosition >= 0) values[progress.VoterPosition] = valueOf(progress, time);
        }

        if (_ownPosition >= 0) values[_ownPosition] = own;
        return voters.ReachedByQuorum(values);
    }
}
