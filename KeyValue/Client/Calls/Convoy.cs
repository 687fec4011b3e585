namespace Orleans.Raft.KeyValue;

/// <summary>
/// Synchronizes a client's lanes of one kind (one queue per group), so that their batches are sent together. A caller
/// that gets an answer from one group often calls another group next. A lane that sent its next batch immediately would
/// miss many of those calls, and the overhead of a remote call far exceeds the cost of its payload. So after a reply,
/// a lane waits until the lanes that sent at the same time have their replies too. The first lane to be answered sets
/// the limit, from its own round-trip time (<see cref="WaitAfter"/>). A lane that misses this limit is left
/// out for a while, longer each time, so that a slow group does not slow down the rest.
/// </summary>
/// <remarks>Only a busy client does this. With few callers, waiting would cost time and save nothing.</remarks>
internal sealed class Convoy : IDisposable
{
    /// <summary>The minimum number of pending calls at which the client synchronizes its lanes.</summary>
    public const int LeastCalls = 32;

    /// <summary>
    /// The maximum number of batches that a late lane sends alone. The number starts at one and doubles each time the
    /// lane is late again.
    /// </summary>
    public const int MostDeparturesAlone = 32;

    /// <summary>With so many lanes, each batch has only a few calls, and shared frames are worth a longer wait.</summary>
    public const int ManyLanes = 32;

    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly Lock _lock = new();

    // The lanes with a batch in flight, and when each sent it. A lane that sent its batch while others were already
    // waiting belongs to the next round (_awayLater). Guarded by the lock.
    private Dictionary<object, long> _away = [];
    private Dictionary<object, long> _awayLater = [];
    private readonly Dictionary<object, StragglerPause> _late = [];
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
            if (_late.GetValueOrDefault(lane)?.SkipDeparture() == true) return;
            (_waiting is null ? _away : _awayLater)[lane] = _time.GetTimestamp();
        }
    }

    /// <summary>Records that a lane's batch is no longer in flight.</summary>
    /// <param name="mayWait">False if the lane gains nothing by waiting for the others.</param>
    /// <returns>Completes when the lane should send its next batch.</returns>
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
                if (!_late.TryGetValue(lane, out StragglerPause? pause))
                    _late[lane] = pause = new StragglerPause(1, MostDeparturesAlone);
                pause.NoteLate();
            }
            End();
        }
    }

    /// <summary>
    /// After a round trip of up to 2 ms, a lane waits twice as long: messages are then most of the silos' work, and
    /// waiting saves messages. A longer round trip is due to distance or to large batches. Waiting then pays only for
    /// lanes that are answered at about the same time, unless there are many.
    /// </summary>
    private TimeSpan WaitAfter(TimeSpan roundTrip) => StragglerWait.After(
        roundTrip, TimeSpan.FromMilliseconds(1), _away.Count >= ManyLanes ? StragglerWait.Most : StragglerWait.Least + (roundTrip / 4));

    /// <summary>Starts the wait for the other lanes. The caller holds the lock.</summary>
    private void StartWaiting(long departed)
    {
        _waiting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _timer.Change(WaitAfter(_time.GetElapsedTime(departed)), Timeout.InfiniteTimeSpan);
    }

    /// <summary>Releases the waiting lanes and starts the next convoy. The caller holds the lock.</summary>
    private void End()
    {
        _away.Clear();
        (_away, _awayLater) = (_awayLater, _away);
        _waiting?.SetResult();
        _waiting = null;
    }
}
