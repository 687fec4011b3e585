namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>
/// Measures how long one piece of work has made no progress. It counts looks instead of time, so that a pause of the
/// whole process does not count. Thread-safe.
/// </summary>
/// <param name="period">The time between two looks.</param>
internal sealed class WaitCounter(TimeSpan period)
{
    private readonly Lock _lock = new();
    private object? _work;
    private long _looks;

    /// <param name="work">Stays the same object until the work makes progress; null if there is no work.</param>
    public TimeSpan Look(object? work)
    {
        lock (_lock)
        {
            _looks = work is not null && ReferenceEquals(work, _work) ? _looks + 1 : 0;
            _work = work;
            return _looks * period;
        }
    }
}
