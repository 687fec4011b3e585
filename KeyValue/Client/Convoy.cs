namespace Orleans.Raft.KeyValue;

/// <summary>
/// Makes a client's write batches to several groups leave together. Callers answered by one group soon write to the
/// others, so a batch that leaves at once misses many of them, and a remote call costs far more than its content. A
/// lane whose batch has returned therefore waits for the lanes that left with it, for at most twice its own round trip.
/// A lane that is later than that travels alone for a while, longer each time, so that a slow group does not slow down
/// the rest.
/// </summary>
/// <remarks>Only a busy client does this. With few callers, waiting would cost time and save nothing.</remarks>
internal sealed class Convoy : IDisposable
{
    /// <summary>How many calls must wait in the client for its batches to travel together.</summary>
    public const int LeastCalls = 32;

    /// <summary>
    /// The maximum number of batches that a late lane sends alone. The number starts at one and doubles each time the
    /// lane is late again.
    /// </summary>
    public const int MostDeparturesAlone = 32;

    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly Lock _lock = new();

    // The lanes with a batch in flight, and when each left. A lane that left while others were already waiting belongs
    // to the next convoy. Guarded by the lock.
    private Dictionary<object, long> _away = [];
    private Dictionary<object, long> _awayLater = [];
    private readonly Dictionary<object, Lateness> _late = [];
    private TaskCompletionSource? _waiting;
    private bool _disposed;

    public Convoy(TimeProvider time)
    {
        _time = time;
        _timer = time.CreateTimer(static convoy => ((Convoy)convoy!).LeaveLateOnes(), this, Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan);
    }

    /// <summary>Completes when the waiting lanes may send their batches; null if no lane waits.</summary>
    public Task? Boarding => Volatile.Read(ref _waiting)?.Task;

    /// <summary>Records that a lane has sent a batch.</summary>
    public void Depart(object lane)
    {
        lock (_lock)
        {
            if (_late.GetValueOrDefault(lane) is { DeparturesLeft: > 0 } late)
                _late[lane] = late with { DeparturesLeft = late.DeparturesLeft - 1 };
            else (_waiting is null ? _away : _awayLater)[lane] = _time.GetTimestamp();
        }
    }

    /// <summary>Records that a lane's batch has returned.</summary>
    /// <param name="mayWait">False if the lane gains nothing by waiting for the others.</param>
    /// <returns>Completes when the lane's next batch should leave.</returns>
    public Task ReturnAsync(object lane, bool mayWait = true)
    {
        lock (_lock)
        {
            bool isExpected = _away.Remove(lane, out long departed);
            if (!_awayLater.Remove(lane) && !isExpected) return Task.CompletedTask;
            _late.Remove(lane);
            if (_away.Count == 0) End();
            else if (mayWait && isExpected && _waiting is null && !_disposed) StartWaiting(departed);
            return mayWait && _waiting is not null ? _waiting.Task : Task.CompletedTask;
        }
    }

    /// <summary>Releases all waiting lanes and prevents further waits.</summary>
    public void Dispose()
    {
        lock (_lock) _disposed = true;
        _timer.Dispose();
        LeaveLateOnes();
    }

    private void LeaveLateOnes()
    {
        lock (_lock)
        {
            if (_waiting is null) return;
            foreach (object lane in _away.Keys)
            {
                int departures = Math.Clamp(2 * _late.GetValueOrDefault(lane).Departures, 1, MostDeparturesAlone);
                _late[lane] = new Lateness(departures, departures);
            }
            End();
        }
    }

    /// <summary>Starts the wait for the other lanes. The caller holds the lock.</summary>
    private void StartWaiting(long departed)
    {
        _waiting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        // Timers count whole milliseconds, so a shorter wait would end at once.
        double limit = Math.Ceiling(2 * _time.GetElapsedTime(departed).TotalMilliseconds);
        _timer.Change(TimeSpan.FromMilliseconds(Math.Max(1, limit)), Timeout.InfiniteTimeSpan);
    }

    /// <summary>Releases the waiting lanes and starts the next convoy. The caller holds the lock.</summary>
    private void End()
    {
        _away.Clear();
        (_away, _awayLater) = (_awayLater, _away);
        _waiting?.SetResult();
        _waiting = null;
    }

    /// <summary>How late a lane has been since it was last on time.</summary>
    /// <param name="Departures">How many batches it had to send alone after it was last late.</param>
    private readonly record struct Lateness(int Departures, int DeparturesLeft);
}
