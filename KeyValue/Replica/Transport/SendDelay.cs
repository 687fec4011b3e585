using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Ends the wait of the entries for late followers. They wait longer while their group commits without them, because a
/// lone write takes a third longer if a third node works on entries at the same time. Thread-safe.
/// </summary>
internal sealed class SendDelay(TimeSpan length, TimeProvider time, TaskScheduler scheduler)
{
    private readonly Lock _lock = new();
    private ITimer? _timer;
    private bool _isRunning;

    // The group of all entries since the timer began; null if there were several.
    private GroupId? _onlyGroup;

    /// <summary>Called for each append that waits.</summary>
    /// <param name="areEarlierCommitted">Whether the group needs no follower for its earlier entries.</param>
    public void Begin(GroupId group, bool areEarlierCommitted, PeerLinks links)
    {
        lock (_lock)
        {
            _onlyGroup = !_isRunning || _onlyGroup == group ? group : null;
            if (_isRunning && !(areEarlierCommitted && _onlyGroup is not null)) return;
            _isRunning = true;
            _timer ??= CreateTimer(links);
            _timer.Change(length, Timeout.InfiniteTimeSpan);
        }
    }

    private ITimer CreateTimer(PeerLinks links) => time.CreateTimer(_ =>
    {
        // Clear the flag first, so that a message that arrives too late for this flush starts the timer again.
        lock (_lock) _isRunning = false;
        links.FlushAllSoon(scheduler);
    }, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
}
