namespace Orleans.Raft.Linearizability;

/// <summary>
/// The changes that a watcher received between one start of its watch and the next. Resuming the watch from a token
/// does not count as a start.
/// </summary>
/// <param name="Started">When the watcher was notified that the watch had started.</param>
public sealed record WatchPeriod(long Started, IReadOnlyList<RowObservation> Changes);

/// <summary>Checks that a watcher received every change once, and the changes of each key in order.</summary>
public static class WatchChecker
{
    /// <summary>Describes an anomaly; null if there is none.</summary>
    /// <param name="periods">The last one must have caught up with all calls. The others may end anywhere.</param>
    /// <param name="calls">Reads and writes of watched keys. They tell which versions existed.</param>
    public static string? FindAnomaly(IReadOnlyList<WatchPeriod> periods, IEnumerable<RowObservation> calls)
    {
        if (periods.Count == 0) return "the watch never started";
        ILookup<string, RowObservation> known = calls.ToLookup(call => call.Key);
        for (int i = 0; i < periods.Count; i++)
        {
            bool isLast = i == periods.Count - 1;
            ILookup<string, RowObservation> changes = periods[i].Changes.ToLookup(change => change.Key);
            foreach (string key in (isLast ? changes.Concat(known) : changes).Select(rows => rows.Key).Distinct())
            {
                RowObservation[] received = [.. changes[key]];
                string? anomaly = FindRepeat(received)
                    ?? FindGap(received, [.. known[key]], periods[i].Started, hasCaughtUp: isLast);
                if (anomaly is not null) return anomaly;
            }
        }
        return null;
    }

    private static string? FindRepeat(RowObservation[] received) => received.Zip(received.Skip(1))
        .Where(pair => pair.Second.Version <= pair.First.Version)
        .Select(pair => $"watch repeats or reorders: {pair.Second} came after {pair.First}")
        .FirstOrDefault();

    private static string? FindGap(RowObservation[] received, RowObservation[] calls, long started, bool hasCaughtUp)
    {
        // Find the first version that the watch must deliver. A read after the watch started may return a version
        // written before the start, but every higher version was written after the start.
        long firstOwed = calls.Where(call => call.Invoked > started && call.Version > 0).Concat(received)
            .Select(row => row.IsWrite ? row.Version : row.Version + 1).DefaultIfEmpty(long.MaxValue).Min();
        long lastOwed = hasCaughtUp ? long.MaxValue : received[^1].Version;
        Dictionary<long, RowObservation> byVersion = received.ToDictionary(change => change.Version);
        foreach (RowObservation call in calls)
        {
            RowObservation? change = byVersion.GetValueOrDefault(call.Version);
            if (change is not null && change.Value != call.Value) return $"watch differs: {change}, but {call}";
            if (change is null && call.Version >= firstOwed && call.Version <= lastOwed) return $"watch skips: {call}";
            // No call reports the version at which a row expired, so a missed removal needs a separate check.
            if (hasCaughtUp && call.Version == 0 && received is [.., { Value: not null } last]
                && last.Returned < call.Invoked) return $"watch skips: the removal of {last}";
        }
        return null;
    }
}
