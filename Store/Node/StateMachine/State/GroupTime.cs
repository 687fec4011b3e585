using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>The group time as recorded in the log, and a replica's estimate of the current group time.</summary>
internal struct GroupTime(long loggedMilliseconds, Term term)
{
    /// <summary>
    /// The time recorded in the log, the only member that is part of the replicated state. Invariant: it never
    /// decreases.
    /// </summary>
    public long LoggedMilliseconds { get; private set; } = loggedMilliseconds;

    /// <summary>The term of the leader that last wrote the time, or of the snapshot.</summary>
    public Term Term { get; private set; } = term;

    /// <summary>
    /// The replica's estimate of the current time. Only reads use it; applying an entry never depends on it.
    /// </summary>
    public long PresentMilliseconds { get; set; }

    public void Advance(long proposedMilliseconds, Term proposedIn)
    {
        // Ignore an earlier time, such as the 0 that marks a watched group. It says nothing about the leader's clock.
        if (proposedMilliseconds < LoggedMilliseconds) return;
        LoggedMilliseconds = proposedMilliseconds;
        Term = proposedIn;
    }

    /// <summary>The milliseconds until a deadline; 0 if it has passed.</summary>
    public readonly long Until(long deadlineMilliseconds) =>
        Math.Max(0, deadlineMilliseconds - Math.Max(LoggedMilliseconds, PresentMilliseconds));
}
