using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Decides when the controller runs: once per interval, sooner after a change, and less often after each failure. The
/// caller holds the controller's lock.
/// </summary>
internal sealed class RunSchedule(TimeSpan interval)
{
    private const int MaxPauseIntervals = 64;

    private static readonly TimeSpan LeastInterval = TimeSpan.FromMilliseconds(100);

    // Invariant: at most one run is under way.
    private bool _isRunning;
    private bool _hasNews;
    private TimeSpan _ranAt;
    private TimeSpan _retryAt;
    private int _failuresInARow;

    /// <summary>Why the last run failed; null if it succeeded.</summary>
    public string? LastFailure { get; private set; }

    public void NoteNews() => _hasNews = true;

    /// <summary>Begins a run if one is due. The caller must then call <see cref="End"/>.</summary>
    /// <param name="isUrgent">Whether the run need not wait for the interval.</param>
    public bool TryBegin(TimeSpan now, bool isUrgent)
    {
        if (_isRunning || now < _retryAt) return false;
        if (!isUrgent && now - _ranAt < (_hasNews ? LeastInterval : interval)) return false;
        _isRunning = true;
        _hasNews = false;
        _ranAt = now;
        return true;
    }

    public void NoteSuccess() => (_failuresInARow, LastFailure) = (0, null);

    public void NoteFailure(TimeSpan now, string reason)
    {
        LastFailure = reason;
        _retryAt = now + new Backoff(interval, MaxPauseIntervals * interval).After(++_failuresInARow);
    }

    public void End() => _isRunning = false;
}
