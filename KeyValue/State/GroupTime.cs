using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>A group's time as its log has it, and a replica's estimate of the present.</summary>
internal struct GroupTime(long loggedMilliseconds, Term term)
{
    /// <summary>Invariant: never falls. Only this is part of the replicated state.</summary>
    public long LoggedMilliseconds { get; private set; } = loggedMilliseconds;

    /// <summary>The term of the leader that last wrote the time, or of the snapshot.</summary>
    public Term Term { get; private set; } = term;

    /// <summary>The replica's estimate. Only reads use it: nothing that is applied depends on it.</summary>
    public long PresentMilliseconds { get; set; }

    public void Advance(long proposedMilliseconds, Term proposedIn)
    {
        // An earlier time, such as the mark for watchers, says nothing of the leader's clock.
        if (proposedMilliseconds < LoggedMilliseconds) return;
        LoggedMilliseconds = proposedMilliseconds;
        Term = proposedIn;
    }

    /// <summary>The milliseconds until a deadline; 0 if it has passed.</summary>
    public readonly long Until(long deadlineMilliseconds) =>
        Math.Max(0, deadlineMilliseconds - Math.Max(LoggedMilliseconds, PresentMilliseconds));
}
