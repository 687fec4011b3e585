using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>Begins and ends faults at their times.</summary>
internal sealed class FaultTimeline(StoreCluster cluster, FaultSchedule schedule, InvariantChecker invariants)
{
    private readonly Queue<Fault> _coming = new(schedule.Faults);
    private readonly PriorityQueue<Action, (TimeSpan At, int Number)> _ends = new();
    private TimeSpan _start = TimeSpan.MaxValue / 2;
    private int _ending;

    public bool IsEmpty => _coming.Count == 0 && _ends.Count == 0;

    /// <summary>When the next fault begins or ends; null if none is left.</summary>
    public TimeSpan? Next
    {
        get
        {
            TimeSpan? begin = _coming.TryPeek(out Fault? fault) ? _start + fault.At : null;
            TimeSpan? end = _ends.TryPeek(out _, out (TimeSpan At, int Number) at) ? at.At : null;
            return begin is null || end < begin ? end : begin;
        }
    }

    public void Start() => _start = cluster.Time.Now;

    public void In(TimeSpan time, Action end) => _ends.Enqueue(end, (cluster.Time.Now + time, ++_ending));

    public void RunDue(Action<Fault> begin)
    {
        while (_ends.TryPeek(out Action? end, out (TimeSpan At, int Number) at) && at.At <= cluster.Time.Now)
        {
            _ends.Dequeue();
            end();
            LookBeforeNext();
        }
        while (_coming.TryPeek(out Fault? fault) && _start + fault.At <= cluster.Time.Now)
        {
            _coming.Dequeue();
            begin(fault);
            LookBeforeNext();
        }
    }

    /// <summary>Ends all faults now, and drops those that have not begun.</summary>
    public void EndAll()
    {
        _coming.Clear();
        while (_ends.TryDequeue(out Action? end, out _))
        {
            end();
            LookBeforeNext();
        }
    }

    /// <summary>
    /// Checks the invariants between two faults. Killing a node lets the other nodes run briefly, and the checker must
    /// see what they wrote before the next fault destroys one of their disks.
    /// </summary>
    private void LookBeforeNext() => invariants.Check();
}
