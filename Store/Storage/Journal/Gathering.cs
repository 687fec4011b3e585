using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// Delays a journal's next batch so that more groups can join it. This helps writers with a high fixed cost per batch,
/// such as a database transaction. The groups in a batch are all answered together and soon write again. If the first
/// of those writes started the next batch, that batch would be nearly empty, and the other groups would wait for two
/// batches. To avoid this, the writing groups are counted after each batch, and the smaller of the last two counts is
/// the number of groups to wait for. The wait is never longer than the last batch took. A group that writes alone never
/// waits.
/// </summary>
/// <param name="sync">The journal's lock.</param>
/// <param name="limit">The longest wait.</param>
internal sealed class Gathering(Lock sync, TimeProvider time, TimeSpan limit)
{
    // Guarded by the lock.
    private readonly HashSet<GroupId> _queuedGroups = [];
    private TaskCompletionSource? _gathered;
    private ITimer? _timer;
    private bool _mustNotWait;
    private bool _isOver;
    private int _expectedGroups;

    // Only the journal's turn uses these.
    private readonly HashSet<GroupId> _writingGroups = [];
    private int _writingBefore;
    private TimeSpan _window;
    private long _batchBegan;
    private long _batchEnded;

    // An empty queue counts as gathered too, because there is no batch to delay.
    private bool IsGathered => _queuedGroups.Count >= _expectedGroups || _queuedGroups.Count == 0 || _mustNotWait
        || _isOver;

    /// <summary>
    /// Returns a task that completes when the expected number of groups have queued a write or the wait times out.
    /// Returns null if there is no need to wait.
    /// </summary>
    public Task? Begin()
    {
        TimeSpan left = _window - time.GetElapsedTime(_batchEnded);
        if (left <= TimeSpan.Zero) return null;
        lock (sync)
        {
            if (IsGathered) return null;
            var gathered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _gathered = gathered;
            // Timers count whole milliseconds, so a shorter wait would end at once.
            _timer = time.CreateTimer(
                _ => gathered.TrySetResult(), null, WholeMilliseconds(left), Timeout.InfiniteTimeSpan);
            return gathered.Task;
        }
    }

    /// <summary>
    /// Records a queued request. Any request other than a write ends the wait. Call it under the lock.
    /// </summary>
    public void Queued(in JournalRequest request)
    {
        if (request.Kind == JournalRequestKind.Persist) _queuedGroups.Add(request.Replica!.Group);
        else _mustNotWait = true;
        if (IsGathered) _gathered?.TrySetResult();
    }

    /// <summary>Records that the next batch has taken all queued requests. Call it under the lock.</summary>
    public void Taken()
    {
        _queuedGroups.Clear();
        _mustNotWait = false;
        _timer?.Dispose();
        _timer = null;
        _gathered = null;
        _batchBegan = time.GetTimestamp();
    }

    /// <summary>Ends the waiting because the journal ends. Call it under the lock.</summary>
    public void Stop()
    {
        _isOver = true;
        _gathered?.TrySetResult();
    }

    /// <summary>
    /// Counts the groups that are writing: those in the batch that has just ended, and those that queued a write
    /// meanwhile.
    /// </summary>
    public void Ended(List<JournalRequest> batch)
    {
        if (batch.TrueForAll(request => request.Kind == JournalRequestKind.Drain)) return; // Nothing was written.
        _batchEnded = time.GetTimestamp();
        TimeSpan took = WholeMilliseconds(time.GetElapsedTime(_batchBegan, _batchEnded));
        _window = took < limit ? took : limit;
        _writingGroups.Clear();
        foreach (JournalRequest request in batch)
            if (request.Kind == JournalRequestKind.Persist) _writingGroups.Add(request.Replica!.Group);
        lock (sync)
        {
            _writingGroups.UnionWith(_queuedGroups);
            _expectedGroups = Math.Min(_writingGroups.Count, _writingBefore);
        }
        _writingBefore = _writingGroups.Count;
    }

    private static TimeSpan WholeMilliseconds(TimeSpan length) =>
        TimeSpan.FromMilliseconds(Math.Ceiling(length.TotalMilliseconds));
}
