using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>Counts of work, which do not depend on the machine, and the processor time that they stand for.</summary>
internal readonly record struct NodeWork(double Requests, double Entries, double Frames, double Turns, double Ticks, double Microseconds)
{
    public static NodeWork operator +(NodeWork a, NodeWork b) => new(a.Requests + b.Requests, a.Entries + b.Entries,
        a.Frames + b.Frames, a.Turns + b.Turns, a.Ticks + b.Ticks, a.Microseconds + b.Microseconds);

    public static NodeWork operator *(NodeWork a, double by) =>
        new(a.Requests * by, a.Entries * by, a.Frames * by, a.Turns * by, a.Ticks * by, a.Microseconds * by);

    public override string ToString() =>
        $"{Microseconds:F0} us, {Requests:F2} requests, {Entries:F2} entries, {Frames:F2} frames, {Turns:F1} turns, {Ticks:F2} ticks";
}

/// <summary>One of the <see cref="LimitedNodes"/>.</summary>
internal sealed class LimitedNode
{
    private readonly Costs _costs;
    private readonly StoreCounters _counters;
    private readonly NodeScheduler _store;
    private readonly SimulatedCore _core;
    private readonly Dictionary<GroupId, LogIndex> _stored = [];

    // The nodes for which messages wait until the tasks that are queued now have run.
    private readonly HashSet<LimitedNode> _unwritten = [];
    private double _microseconds;
    private long _turns, _ticks, _frames;

    public LimitedNode(StoreCluster cluster, NodeName name, Costs costs)
    {
        (Name, _costs, _counters, _store) = (name, costs, cluster.Nodes[name].Counters, cluster.SchedulerOf(name));
        (_turns, _ticks) = (_counters[StoreCount.Turns], _counters[StoreCount.Ticks]);
        Application = cluster.Scheduler.CreateLane();
        _core = new SimulatedCore(cluster.Time, [_store, Application], TakeCost);
    }

    public NodeName Name { get; }

    /// <summary>Stands for the silo's thread pool.</summary>
    public NodeScheduler Application { get; }

    public NodeWork Work => new(_counters[StoreCount.WriteBatches], _counters[StoreCount.ProposedBatches], _frames, _turns,
        _ticks, _core.Used.TotalMicroseconds * _costs.CoreShare);

    /// <summary>The node pays after its next task.</summary>
    public void Spend(double microseconds) => _microseconds += microseconds;

    /// <summary>Returns false if the node has stored this entry before.</summary>
    public bool TryStore(GroupId group, LogIndex index)
    {
        if (index <= _stored.GetValueOrDefault(group)) return false;
        _stored[group] = index;
        return true;
    }

    /// <summary>Charges for a message to another node. As in a <c>LinkWriter</c>, those of the queued tasks share a frame.</summary>
    public void Write(LimitedNode to)
    {
        if (to == this || !_unwritten.Add(to)) return;
        _store.Post(_ =>
        {
            _unwritten.Remove(to);
            _frames++;
            Spend(_costs.Frame);
            to.Spend(_costs.Frame);
        }, null);
    }

    private TimeSpan TakeCost()
    {
        (long turns, long ticks) = (_counters[StoreCount.Turns], _counters[StoreCount.Ticks]);
        double cost = _microseconds + ((turns - _turns) * _costs.Turn) + ((ticks - _ticks) * _costs.Tick);
        (_microseconds, _turns, _ticks) = (0, turns, ticks);
        return TimeSpan.FromMicroseconds(cost / _costs.CoreShare);
    }
}
