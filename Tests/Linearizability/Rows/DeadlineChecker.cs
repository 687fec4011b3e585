namespace Orleans.Raft.Linearizability;

/// <summary>A key that is written once, with a time to live, and never deleted. The write need not succeed.</summary>
/// <param name="Invoked">When the write began, in ticks.</param>
public sealed record ExpiringRow(string Key, long Invoked, TimeSpan TimeToLive);

/// <summary>Checks that no row expires early, and that no read serves a row long after its deadline.</summary>
public sealed record DeadlineChecker
{
    private static readonly TimeSpan PromisedDelay = TimeSpan.FromSeconds(1);

    /// <summary>How much faster or slower than the history's clock a node's clock may run, as a fraction.</summary>
    public double Drift { get; init; }

    /// <summary>How far the nodes' clocks jump ahead in all. Rows may expire that much earlier.</summary>
    public TimeSpan Jumps { get; init; }

    /// <summary>
    /// Returns how far faults may have delayed the expiry clock of a key's group between two moments. If this property
    /// is null, the checker does not look for rows that were served after their deadline.
    /// </summary>
    public Func<string, TimeSpan, TimeSpan, TimeSpan>? LostTime { get; init; }

    /// <summary>Describes an anomaly; null if there is none.</summary>
    /// <param name="calls">Reads and writes.</param>
    /// <param name="changes">The changes that watchers received. They may be late, but never early.</param>
    public string? FindAnomaly(
        IEnumerable<ExpiringRow> rows, IEnumerable<RowObservation> calls, IEnumerable<RowObservation> changes)
    {
        ILookup<string, RowObservation> byKey =
            calls.Concat(changes.Where(change => change.Value is null)).ToLookup(call => call.Key);
        return rows.Select(row => FindAnomaly(row, [.. byKey[row.Key]])).FirstOrDefault(anomaly => anomaly is not null);
    }

    private string? FindAnomaly(ExpiringRow row, RowObservation[] observations)
    {
        if (observations.Where(seen => seen.Value is not null).MinBy(seen => seen.Returned) is not { } first)
            return null;
        var invoked = new TimeSpan(row.Invoked);
        TimeSpan earliest = invoked + (row.TimeToLive - Jumps) / (1 + Drift);
        TimeSpan latest = new TimeSpan(first.Returned) + (row.TimeToLive + PromisedDelay) / (1 - Drift);
        foreach (RowObservation seen in observations.Where(seen => seen.Invoked > first.Returned))
        {
            if (seen.Value is null && seen.Returned < earliest.Ticks)
                return $"row expired early: {seen}, but it had to live from {invoked} to {earliest}";
            if (seen.Value is null || seen.Invoked <= latest.Ticks || LostTime is null) continue;
            TimeSpan limit = latest + LostTime(row.Key, invoked, new TimeSpan(seen.Returned));
            if (seen.Invoked > limit.Ticks)
                return $"row served late: {seen}, but it was written at {invoked} and had to be gone by {limit}";
        }
        return null;
    }
}
