namespace Orleans.Raft.Common;

/// <summary>Says which rows are left over from silos that have ended. Every kind of membership table removes the same
/// rows.</summary>
internal static class DefunctRows
{
    /// <summary>
    /// Whether a silo is not active and its row was last changed before the given time. The status need not be Dead,
    /// because a silo can also die while starting or stopping. The row's last change is the latest of the silo's start
    /// time, its heartbeat, and the votes to declare it dead.
    /// </summary>
    public static bool IsDefunct(this MembershipEntry entry, DateTimeOffset before) => entry.Status != SiloStatus.Active
        && (entry.SuspectTimes ?? []).Select(vote => vote.Item2).Append(entry.StartTime).Append(entry.IAmAliveTime)
            .Max() < before.UtcDateTime;
}
