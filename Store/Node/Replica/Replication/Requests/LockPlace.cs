using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The place of a refused write in a <see cref="LockLine"/>.</summary>
internal sealed class LockPlace(LockTicket ticket)
{
    public LockTicket Ticket => ticket;

    /// <summary>
    /// Null until the write is refused a second time; until then it holds nobody back. The first attempt of a
    /// transaction over three or more groups is never sent again, and its retry, with another id, must not yield to it.
    /// </summary>
    public LockClaims? Claims { get; set; }

    /// <summary>Whether the write is a prepare that waits for the places before it.</summary>
    public bool Yields { get; set; }

    /// <summary>Whether later prepares yield to this place now.</summary>
    public bool HoldsOthers { get; set; }

    /// <summary>The nearest place before this one to which it yields; null if the last search found none.</summary>
    public LockPlace? Ahead { get; set; }

    public bool NeedsSearch { get; set; }

    /// <summary>When the client was last heard, or last answered.</summary>
    public TimeSpan Since { get; set; }

    /// <summary>
    /// The reply to the latest batch that holds the write. The place does not expire before it is given.
    /// </summary>
    public Task? Reply { get; set; }

    /// <summary>Since when a lock has kept this write waiting, or the write ahead of it; null if none does.</summary>
    public TimeSpan? LockedSince { get; set; }

    /// <summary>The time after which the write could no longer finish; null if its client has told none.</summary>
    public TimeSpan? LeavesAt { get; set; }

    /// <summary>How long the client's steps take; null if it has not told that.</summary>
    public TimeSpan? StepTime { get; set; }

    public bool IsFree { get; set; }

    /// <summary>
    /// Whether the write has waited for a transaction that changes a key of its conditions. It will then probably fail
    /// with a conflict and take no lock, so all such writes are called at once.
    /// </summary>
    public bool IsProbablyStale { get; set; }

    /// <summary>Whether it was called as probably stale, and refused again. From then on it keeps its order.</summary>
    public bool KeepsOrder { get; set; }

    /// <summary>The questions that wait for an answer. There are several if callers send the same write.</summary>
    public List<(RequestInput Request, TimeSpan Since)> Questions { get; } = [];

    /// <summary>How many callers were told to send the write, and have not done so yet.</summary>
    public int Called { get; set; }
}
