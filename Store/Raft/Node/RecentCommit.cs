namespace Orleans.Raft.Core;

/// <summary>
/// A leader's commit index as of at most one election timeout ago. A follower that has reached it has caught up.
/// Thesis §4.2.1.
/// </summary>
internal sealed class RecentCommit(TimeSpan electionTimeout)
{
    // The commit index, sampled every half election timeout. Index normally holds the previous sample.
    private LogIndex _sample;
    private TimeSpan _sampledAt;

    public LogIndex Index { get; private set; }

    /// <summary>
    /// A new leader does not know the commit index yet, so a follower needs the whole log to count as caught up.
    /// </summary>
    public void BeginLeadership(LogIndex noOpIndex, TimeSpan now)
    {
        Index = noOpIndex;
        _sample = noOpIndex;
        _sampledAt = now;
    }

    public void Update(LogIndex commitIndex, TimeSpan now)
    {
        TimeSpan age = now - _sampledAt;
        if (2 * age < electionTimeout) return;
        Index = age < electionTimeout ? _sample : commitIndex;
        _sample = commitIndex;
        _sampledAt = now;
    }
}
