using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Chooses the followers that get a leader's entries at once: those that have acknowledged first, and only as many as
/// the majority needs. The others get them later, in one frame and one flush. If a prompt follower
/// slows down or dies, a late one acknowledges before it and takes its place.
/// </summary>
/// <remarks>Raft allows any message to be delayed, so no choice made here can harm safety.</remarks>
internal sealed class PromptFollowers(FaultPoints faults)
{
    /// <summary>One append in this many goes to all followers at once, so that the leader notices one that has become faster.
    /// </summary>
    internal const int RacePeriod = 48;

    /// <summary>Above <see cref="RacePeriod"/>, so that waiting appends do not hold back later ones.</summary>
    internal const int MaxInFlightAppends = 64;

    /// <summary>How long entries wait after their group's last commit. The system's timers can add as much again.</summary>
    internal static readonly TimeSpan UsualDelay = TimeSpan.FromMilliseconds(5);

    // Invariant: sorted by the acknowledged index, highest first, and then by who acknowledged it first.
    private readonly List<(ReplicaId Id, LogIndex Match)> _ranking = [];
    private LogIndex _lastSent;
    private int _appends;

    public void Clear() => _ranking.Clear();

    /// <summary>The leader is ranked too, by its own flushes, because a majority can do without a slow one. Learners are
    /// not ranked, so their entries never wait.</summary>
    public void NoteAcknowledged(ReplicaId voter, LogIndex match, Configuration members)
    {
        if (!members.IsVoter(voter)) return;
        int place = PlaceOf(voter);
        if (place < 0)
        {
            place = _ranking.Count;
            _ranking.Add(default);
        }
        else if (match <= _ranking[place].Match || faults.Has(FaultPoint.FirstRankingKept)) return;
        for (; place > 0 && _ranking[place - 1].Match < match; place--) _ranking[place] = _ranking[place - 1];
        _ranking[place] = (voter, match);
    }

    /// <summary>Whether an append may wait. Call this once for each that is sent.</summary>
    public bool MayWait(ReplicaId follower, AppendEntries append, Configuration members)
    {
        if (append.Previous.Index > _lastSent) _appends++;
        _lastSent = append.Previous.Index;
        return !members.IsJoint && _appends % RacePeriod != 0 && PlaceOf(follower) > members.Voters.Count / 2;
    }

    private int PlaceOf(ReplicaId voter)
    {
        for (int place = 0; place < _ranking.Count; place++)
            if (_ranking[place].Id == voter) return place;
        return -1;
    }
}
