namespace Orleans.Raft.Node;

/// <summary>
/// The engine may hold more deadlines than fit in memory, so only the earliest are loaded: those before
/// <paramref name="Next"/>. Rows must expire in key order. So if too many are due at once, only those with keys below
/// <paramref name="KeyEnd"/> are loaded.
/// </summary>
/// <param name="KeyEnd">Null unless so many rows were due that the higher keys were left out.</param>
/// <param name="LeftOutFrom">No row that was left out has an earlier deadline.</param>
internal sealed record DeadlineWindow(long Next, byte[]? KeyEnd = null, long LeftOutFrom = long.MaxValue)
{
    /// <summary>A lower bound of the deadlines that are not in memory.</summary>
    public long EarliestOutside => Math.Min(Next, LeftOutFrom);

    /// <summary>The read that a search for due rows needs next; null if it needs none.</summary>
    /// <param name="deadlines">The deadlines that are in memory.</param>
    public DeadlineRead? ReadFor(OrderedMap? deadlines, long timeMilliseconds, int most)
    {
        if (Next <= timeMilliseconds) return new DeadlineRead(Next, timeMilliseconds, [], KeyEnd, ReadsAhead: true);
        if (LeftOutFrom > timeMilliseconds || most == 0) return null;
        List<byte[]> due = [];
        deadlines?.FindDue(timeMilliseconds, most, due);
        return due.Count == most && due[^1].AsSpan().SequenceCompareTo(KeyEnd) < 0
            ? null
            : new DeadlineRead(LeftOutFrom, Next - 1, KeyEnd!, KeyEnd: null, ReadsAhead: false);
    }

    /// <summary>The window once the result of its own read is in memory.</summary>
    public DeadlineWindow With(FoundDeadlines found) => new(found.Read.ReadsAhead ? found.Next : Next, found.KeyEnd,
        found.KeyEnd is null ? long.MaxValue : Math.Min(LeftOutFrom, found.Read.Start));
}
