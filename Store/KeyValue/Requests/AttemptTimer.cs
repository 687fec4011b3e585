namespace Orleans.Raft.KeyValue;

/// <summary>
/// Ends attempts that get no reply in time as <see cref="GroupReplyStatus.Unknown"/>. All have the same limit, so one
/// timer serves them, where <see cref="Attempt"/> needs one for each. Thread-safe.
/// </summary>
/// <param name="readLimit">The limit for an attempt that begins now. If it falls, attempts can end as late as earlier ones.</param>
internal sealed class AttemptTimer(Func<TimeSpan> readLimit, TimeProvider time)
{
    /// <summary>The timer also drops the replies that have come, which hold their answers.</summary>
    private static readonly TimeSpan LongestDelay = TimeSpan.FromMilliseconds(200);

    private readonly Lock _lock = new();

    // Guarded by the lock. Invariant: while an attempt waits, the timer is set.
    private readonly Queue<(TaskCompletionSource<GroupReply> Reply, long Began, TimeSpan Limit)> _waiting = new();
    private ITimer? _timer;
    private bool _isSet;

    public TimeSpan Limit => readLimit();

    /// <param name="reply">Must run its continuations asynchronously.</param>
    public void Watch(TaskCompletionSource<GroupReply> reply)
    {
        TimeSpan limit = Limit;
        lock (_lock)
        {
            while (_waiting.TryPeek(out var oldest) && oldest.Reply.Task.IsCompleted) _waiting.Dequeue();
            _waiting.Enqueue((reply, time.GetTimestamp(), limit));
            if (!_isSet) Set(limit);
        }
    }

    private void EndOverdue()
    {
        lock (_lock)
        {
            for (_isSet = false; _waiting.TryPeek(out var oldest); _waiting.Dequeue())
            {
                if (!oldest.Reply.Task.IsCompleted && oldest.Limit - time.GetElapsedTime(oldest.Began) is { Ticks: > 0 } left)
                {
                    Set(left);
                    return;
                }
                oldest.Reply.TrySetResult(GroupReply.Of(GroupReplyStatus.Unknown));
            }
        }
    }

    private void Set(TimeSpan delay)
    {
        using (ExecutionContext.SuppressFlow())
            _timer ??= time.CreateTimer(_ => EndOverdue(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        // Timers count whole milliseconds, so a shorter delay would end at once.
        _timer.Change(delay < LongestDelay ? TimeSpan.FromMilliseconds(Math.Ceiling(delay.TotalMilliseconds)) : LongestDelay,
            Timeout.InfiniteTimeSpan);
        _isSet = true;
    }
}
