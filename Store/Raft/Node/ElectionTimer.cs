namespace Orleans.Raft.Core;

/// <summary>When a replica campaigns, and until when it refuses to vote. Raft §5.2; Thesis §4.2.3.</summary>
internal sealed class ElectionTimer(RaftOptions options, TimeSpan start)
{
    private SplitMix64 _random = new(options.Seed ^ (options.Id.Value * 0xD6E8FEB86659FD93));

    // Invariant: at least one election timeout after the last message from the leader. Leases depend on this.
    private TimeSpan _refuseVotesUntil = start;

    private (TimeSpan From, TimeSpan Length, bool IsHurried) _wait;

    /// <inheritdoc cref="RaftNode.Slowness"/>
    public double Slowness { get; set; } = 1;

    public TimeSpan Deadline => _wait.From + (_wait.Length * (_wait.IsHurried ? 1 : Slowness));

    public bool IsDue(TimeSpan now) => now >= Deadline;

    public bool RefusesVotes(TimeSpan now) => now < _refuseVotesUntil;

    /// <summary>
    /// Sets the deadline to a random time between one and two election timeouts after <paramref name="from"/>.
    /// </summary>
    public void Restart(TimeSpan from)
    {
        ulong spread = _random.NextBelow((ulong)options.ElectionTimeout.Ticks);
        _wait = (from, options.ElectionTimeout + TimeSpan.FromTicks((long)spread), IsHurried: false);
    }

    /// <summary>
    /// Sets the deadline to a random time within one election timeout. That time begins only when the refusal of votes
    /// ends, because a candidate votes for itself.
    /// </summary>
    public void RestartSoon(TimeSpan now)
    {
        bool waits = RefusesVotes(now) && !options.Faults.Has(FaultPoint.SuspicionEndsPromise);
        Restart((waits ? _refuseVotesUntil : now) - options.ElectionTimeout);
    }

    /// <summary>Until the next restart, the deadline does not depend on <see cref="Slowness"/>.</summary>
    public void Hurry() => _wait.IsHurried = true;

    /// <summary>Restarts the timer, and refuses votes for one election timeout.</summary>
    public void HearLeader(TimeSpan now)
    {
        _refuseVotesUntil = now + options.ElectionTimeout;
        Restart(now);
    }
}
