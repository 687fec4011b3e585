namespace Orleans.Raft.Testing;

/// <summary>
/// One processor that some lanes share. A task costs virtual time, during which none of them runs another. Like threads,
/// the lanes that have work get equal shares.
/// </summary>
public sealed class SimulatedCore
{
    // A timer for every task would make the simulation slow.
    private static readonly TimeSpan LeastPause = TimeSpan.FromMicroseconds(100);

    private readonly Share[] _shares;
    private readonly Func<TimeSpan> _takeCost;
    private readonly ITimer _timer;
    private (Share Share, Task Task)? _running;
    private TimeSpan _debt;
    private bool _isBusy;

    /// <param name="takeCost">Returns the cost of the work since its last call.</param>
    public SimulatedCore(VirtualTime time, NodeScheduler[] lanes, Func<TimeSpan> takeCost)
    {
        (_shares, _takeCost) = (Array.ConvertAll(lanes, lane => new Share(lane)), takeCost);
        _timer = time.CreateTimer(_ => RunNext(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        foreach (NodeScheduler lane in lanes) lane.Core = this;
    }

    /// <summary>The cost of all tasks so far.</summary>
    public TimeSpan Used { get; private set; }

    internal void Queue(NodeScheduler lane, Task task)
    {
        foreach (Share share in _shares)
            if (share.Lane == lane) share.Tasks.Enqueue(task);
        if (!_isBusy) RunNext();
    }

    internal void NoteRun(Task task)
    {
        if (_running is not var (share, running) || running != task) return;
        TimeSpan cost = _takeCost();
        (_running, share.Used, Used, _debt) = (null, share.Used + cost, Used + cost, _debt + cost);
        if (_debt < LeastPause)
        {
            RunNext();
            return;
        }
        _timer.Change(_debt, Timeout.InfiniteTimeSpan);
        _debt = TimeSpan.Zero;
    }

    private void RunNext()
    {
        Share? next = null;
        foreach (Share share in _shares)
            if (share.Tasks.Count > 0 && !(share.Used >= next?.Used)) next = share;
        _isBusy = next is not null;
        if (next is null) return;
        // A lane saves up no share while it is idle.
        foreach (Share share in _shares)
            if (share.Used < next.Used) share.Used = next.Used;
        _running = (next, next.Tasks.Dequeue());
        next.Lane.Admit(_running.Value.Task);
    }

    private sealed class Share(NodeScheduler lane)
    {
        public NodeScheduler Lane => lane;

        public Queue<Task> Tasks { get; } = new();

        public TimeSpan Used { get; set; }
    }
}
