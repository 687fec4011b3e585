using System.Collections.Immutable;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>The nodes that have said that they are busy or slow, this one included. Thread-safe.</summary>
internal sealed class StrainedNodes
{
    /// <summary>
    /// A replica of a group with a busy node waits this many times longer before it campaigns or steps down. A node that
    /// collects the garbage of a burst is silent for longer than an election timeout, and another leader would be no better.
    /// </summary>
    public const double BusySlowness = 4;

    /// <summary>
    /// A node that does not repeat its notice is down, or no longer strained. This outlasts the longer election timeouts.
    /// Otherwise the followers of a dead node would all campaign when its notice lapses, and split the vote.
    /// </summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(5);

    private ImmutableDictionary<NodeName, (bool IsBusy, bool IsSlow, TimeSpan At)> _nodes = [];

    public bool IsEmpty => _nodes.IsEmpty;

    public bool IsAnyBusy => !IsEmpty && _nodes.Values.Any(node => node.IsBusy);

    public bool IsBusy(NodeName node) => _nodes.GetValueOrDefault(node).IsBusy;

    public bool IsSlow(NodeName node) => _nodes.GetValueOrDefault(node).IsSlow;

    public void Note(NodeName node, bool isBusy, bool isSlow, TimeSpan now) =>
        ImmutableInterlocked.Update(ref _nodes, nodes => nodes.SetItem(node, (isBusy, isSlow, now)));

    public void ForgetOld(TimeSpan now)
    {
        if (!IsEmpty) ImmutableInterlocked.Update(ref _nodes, nodes => nodes.RemoveRange(nodes.Keys.Where(node => now - nodes[node].At > Lifetime)));
    }
}
