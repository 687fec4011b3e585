namespace Orleans.Raft.Client;

/// <summary>Lets calls run while their bytes fit, and the others wait in their order. Thread-safe.</summary>
/// <param name="capacityBytes">The last call that enters may exceed it, so a call of any size gets its turn.</param>
internal sealed class CallWindow(long capacityBytes)
{
    private readonly Lock _lock = new();
    private readonly LinkedList<(long Bytes, TaskCompletionSource Turn)> _waiting = [];
    private long _runningBytes;

    public bool TryEnter(long bytes)
    {
        lock (_lock)
        {
            // Invariant: calls wait only while the window is full.
            if (_runningBytes >= capacityBytes) return false;
            _runningBytes += bytes;
            return true;
        }
    }

    /// <returns>False if the call has not got its turn in time.</returns>
    public async Task<bool> TryEnterAsync(long bytes, TimeSpan limit)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        LinkedListNode<(long, TaskCompletionSource)> place;
        lock (_lock)
        {
            if (TryEnter(bytes)) return true;
            place = _waiting.AddLast((bytes, turn));
        }
        // A timer cannot wait for longer than some weeks.
        await turn.Task.WaitAsync(limit.TotalDays < 1 ? limit : Timeout.InfiniteTimeSpan).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            if (!turn.Task.IsCompleted) _waiting.Remove(place);
            return turn.Task.IsCompleted;
        }
    }

    public void Leave(long bytes)
    {
        lock (_lock)
        {
            _runningBytes -= bytes;
            while (_runningBytes < capacityBytes && _waiting.First is { Value: var next })
            {
                _waiting.RemoveFirst();
                _runningBytes += next.Bytes;
                next.Turn.SetResult();
            }
        }
    }
}
