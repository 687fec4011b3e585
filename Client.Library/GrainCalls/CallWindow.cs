using Orleans.Raft.Grains;

namespace Orleans.Raft.Client;

/// <summary>Counts the bytes of running calls. While there are too many, further calls wait in their order. Thread-safe.</summary>
/// <param name="capacityBytes">The last call that starts may exceed it, so a call of any size gets its turn.</param>
/// <param name="leastCallBytes">Every call counts at least this much, which bounds their number.</param>
internal sealed class CallWindow(long capacityBytes, long leastCallBytes)
{
    private readonly Lock _lock = new();
    private readonly LinkedList<(long Bytes, long Began, TaskCompletionSource<IDisposable> Turn)> _waiting = [];
    private long _runningBytes;
    private int _waitingCalls;

    /// <summary>Whether a call may start without a turn.</summary>
    public bool HasRoom => Volatile.Read(ref _waitingCalls) == 0 && Volatile.Read(ref _runningBytes) < capacityBytes;

    /// <summary>How long the first waiting call has waited; zero if there is none.</summary>
    public TimeSpan LongestWait()
    {
        if (Volatile.Read(ref _waitingCalls) == 0) return TimeSpan.Zero;
        lock (_lock) return _waiting.First is { Value: var first } ? TimeProvider.System.GetElapsedTime(first.Began) : TimeSpan.Zero;
    }

    /// <summary>Counts a call that starts, until the result is disposed of.</summary>
    public Share Enter(long bytes)
    {
        bytes = Math.Max(bytes, leastCallBytes);
        Interlocked.Add(ref _runningBytes, bytes);
        return new Share(this, bytes);
    }

    /// <returns>Keeps the call's room until it has started; null if the call has not got its turn in time.</returns>
    public async Task<IDisposable?> WaitForTurnAsync(long bytes, TimeSpan limit)
    {
        var turn = new TaskCompletionSource<IDisposable>(TaskCreationOptions.RunContinuationsAsynchronously);
        LinkedListNode<(long, long, TaskCompletionSource<IDisposable>)> place;
        // The call is counted before the room is looked at. So either it sees the room, or a call that leaves sees it.
        Interlocked.Increment(ref _waitingCalls);
        lock (_lock) place = _waiting.AddLast((bytes, TimeProvider.System.GetTimestamp(), turn));
        GiveTurns();
        // A timer cannot wait for longer than some weeks.
        await ((Task)turn.Task).WaitAsync(limit.TotalDays < 1 ? limit : Timeout.InfiniteTimeSpan)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        lock (_lock)
        {
            Interlocked.Decrement(ref _waitingCalls);
            if (turn.Task.IsCompleted) return turn.Task.Result;
            _waiting.Remove(place);
            return null;
        }
    }

    private void GiveTurns()
    {
        lock (_lock)
        {
            while (Volatile.Read(ref _runningBytes) < capacityBytes && _waiting.First is { Value: var next })
            {
                _waiting.RemoveFirst();
                next.Turn.SetResult(Enter(next.Bytes));
            }
        }
    }

    internal sealed class Share(CallWindow window, long callBytes) : ICallShare
    {
        public void CountResult(long bytes)
        {
        }

        public void Dispose()
        {
            Interlocked.Add(ref window._runningBytes, -callBytes);
            if (Volatile.Read(ref window._waitingCalls) > 0) window.GiveTurns();
        }
    }
}
