using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Tracks consecutive failures to write a snapshot or build a fill. Each lengthens the wait before the next try.
/// </summary>
internal sealed class SnapshotTrouble
{
    private static readonly Backoff Retries = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(64));

    private volatile string? _problem;
    private int _failures;
    private TimeSpan _retryAt;

    /// <summary>Why the last try failed; null if it succeeded. Any thread may read it.</summary>
    public string? Problem => _problem;

    /// <summary>The last entry covered by the most recent failed snapshot.</summary>
    public EntryId Last { get; private set; }

    public bool MustWait(TimeSpan now) => _problem is not null && now < _retryAt;

    /// <returns>How long to wait before the next try.</returns>
    public TimeSpan Note(EntryId last, string problem, TimeSpan now)
    {
        TimeSpan wait = Retries.After(++_failures);
        _retryAt = now + wait;
        Last = last;
        _problem = problem;
        return wait;
    }

    public void Forget()
    {
        _failures = 0;
        _problem = null;
    }
}
