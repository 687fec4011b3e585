namespace Orleans.Raft.KeyValue;

/// <summary>
/// Lets a client's lanes send their next batches. It first gives way to the callers that are about to run, so that
/// their calls still get into those batches. Then all lanes that are due send in one task, so that their batches share
/// messages, wake-ups and flushes. Thread-safe.
/// </summary>
/// <param name="callers">Runs the callers.</param>
/// <param name="loop">Runs the lanes; null if <paramref name="callers"/> does that too.</param>
internal sealed class LaneStarter(TaskScheduler callers, TaskScheduler? loop)
{
    private readonly Lock _lock = new();

    // The lanes, by what they wait for. Few tasks are here at once, because a convoy's lanes share theirs.
    private readonly List<(Task After, List<GroupLane> Lanes)> _waiting = [];

    /// <param name="after">Completes when the lane is due; null if it is due now.</param>
    public void Start(GroupLane lane, Task? after)
    {
        if (after is not { IsCompleted: false }) after = Task.CompletedTask;
        lock (_lock)
        {
            foreach ((Task other, List<GroupLane> lanes) in _waiting)
            {
                if (other != after) continue;
                lanes.Add(lane);
                return;
            }
            _waiting.Add((after, [lane]));
        }
        using (ExecutionContext.SuppressFlow())
        {
            _ = after.ContinueWith(static (_, starter) => ((LaneStarter)starter!).StartDue(), this, CancellationToken.None,
                TaskContinuationOptions.DenyChildAttach | TaskContinuationOptions.PreferFairness, callers);
        }
    }

    /// <summary>Starts a lane whose next batch is full, and so must not wait behind callers.</summary>
    public void StartFull(GroupLane lane)
    {
        if (loop is null) Start(lane, after: null);
        else SharedWork.Start(static lane => ((GroupLane)lane!).SendAsync(), lane, TaskCreationOptions.DenyChildAttach, loop);
    }

    private static void Send(object? lanes)
    {
        foreach (GroupLane lane in (List<GroupLane>)lanes!) _ = lane.SendAsync();
    }

    private void StartDue()
    {
        if (TakeDue() is not { } lanes) return;
        if (loop is null)
        {
            Send(lanes);
            return;
        }
        // This thread has nothing else to do, so it need not wake another.
        (loop as NodeLoop)?.BeginVisit();
        SharedWork.Start(Send, lanes, TaskCreationOptions.DenyChildAttach, loop);
        (loop as NodeLoop)?.EndVisit();
    }

    private List<GroupLane>? TakeDue()
    {
        List<GroupLane>? due = null;
        lock (_lock)
        {
            for (int i = 0; i < _waiting.Count; i++)
            {
                if (!_waiting[i].After.IsCompleted) continue;
                if (due is null) due = _waiting[i].Lanes;
                else due.AddRange(_waiting[i].Lanes);
                _waiting.RemoveAt(i--);
            }
        }
        return due;
    }
}
