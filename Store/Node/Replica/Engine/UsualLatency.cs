namespace Orleans.Raft.Node;

/// <summary>Remembers the slowest call of each recent period, and judges a new period by them. Not thread-safe.
/// </summary>
internal sealed class UsualLatency
{
    private const int Periods = 128, MinPeriods = 8;

    /// <summary>A caller hardly notices a shorter wait, however fast its calls usually are.</summary>
    private static readonly TimeSpan Unnoticed = TimeSpan.FromMilliseconds(5);

    private readonly Queue<TimeSpan> _slowest = new();

    public void Add(TimeSpan slowest)
    {
        if (_slowest.Count == Periods) _slowest.Dequeue();
        _slowest.Enqueue(slowest);
    }

    /// <summary>Whether a period's slowest call took over twice as long as that of the median period.</summary>
    public bool IsExceededBy(TimeSpan slowest) => slowest > Unnoticed && _slowest.Count >= MinPeriods
        && 2 * _slowest.Count(usual => 2 * usual < slowest) > _slowest.Count;
}
