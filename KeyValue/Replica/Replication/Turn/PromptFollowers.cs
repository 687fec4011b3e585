using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Chooses the followers that get a leader's entries at once: those that have acknowledged first, and only as many as
/// the majority needs. The others get them a few milliseconds later, in one frame and one flush. If a prompt follower
/// slows down or dies, a late one acknowledges before it and takes its place.
/// </summary>
/// <remarks>Raft allows any message to be delayed, so no choice made here can harm safety.</remarks>
internal sealed class PromptFollowers
{
    /// <summary>One append in this many goes to all followers at once, so that the fastest ones can show it.</summary>
    internal const int RacePeriod = 32;

    /// <summary>How long a silo lets entries wait. The system's timers can add as much again.</summary>
    internal static readonly TimeSpan UsualDelay = TimeSpan.FromMilliseconds(5);

    // Invariant: sorted by the acknowledged index, highest first, and then by who acknowledged it first.
    private readonly List<(ReplicaId Id, LogIndex Match)> _ranking = [];
    private LogIndex _lastSent;
    private int _appends;

    public void Clear() => _ranking.Clear();

    /// <summary>Learners are not ranked, so their entries never wait.</summary>
    public void NoteAcknowledged(ReplicaId follower, LogIndex match, Configuration members)
    {
        if (!members.IsVoter(follower)) return;
        int place = PlaceOf(follower);
        if (place < 0)
        {
            place = _ranking.Count;
            _ranking.Add(default);
        }
        else if (match <= _ranking[place].Match) return;
        for (; place > 0 && _ranking[place - 1].Match < match; place--) _ranking[place] = _ranking[place - 1];
        _ranking[place] = (follower, match);
    }

    /// <summary>Whether an append may wait. Call this once for each that is sent.</summary>
    public bool MayWait(ReplicaId follower, AppendEntries append, Configuration members)
    {
        if (append.Previous.Index > _lastSent) _appends++;
        _lastSent = append.Previous.Index;
        return !members.IsJoint && _appends % RacePeriod != 0 && PlaceOf(follower) >= members.Voters.Count / 2;
    }

    private int PlaceOf(ReplicaId follower)
    {
        for (int place = 0; place < _ranking.Count; place++)
            if (_ranking[place].Id == follower) return place;
        return -1;
    }
}
