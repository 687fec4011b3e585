using System.Collections.Immutable;
using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>The nodes that have said that they are busy or slow, this one included. Thread-safe.</summary>
internal sealed class StrainedNodes(TimeSpan electionTimeout)
{
    /// <summary>
    /// A replica waits this many times longer for a busy node before it campaigns or steps down. A node that
    /// collects the garbage of a burst is silent for longer than an election timeout, and another leader would be no better.
    /// </summary>
    public const double TimeoutFactor = 4;

    /// <summary>
    /// A node that does not repeat its notice is down. This outlasts the longer election timeouts.
    /// Otherwise the followers of a dead node would all campaign when its notice lapses, and split the vote.
    /// </summary>
    private readonly TimeSpan _lifetime = 13 * electionTimeout;

    private ImmutableDictionary<NodeName, (bool IsBusy, bool IsSlow, TimeSpan At)> _nodes = [];

    public bool IsEmpty => _nodes.IsEmpty;

    public IEnumerable<NodeName> Busy => IsEmpty ? [] : _nodes.Where(node => node.Value.IsBusy).Select(node => node.Key);

    public bool IsBusy(NodeName node) => _nodes.GetValueOrDefault(node).IsBusy;

    public bool IsSlow(NodeName node) => _nodes.GetValueOrDefault(node).IsSlow;

    public void Note(NodeName node, bool isBusy, bool isSlow, TimeSpan now) =>
        ImmutableInterlocked.Update(ref _nodes, nodes => isBusy || isSlow ? nodes.SetItem(node, (isBusy, isSlow, now)) : nodes.Remove(node));

    public void ForgetOld(TimeSpan now)
    {
        if (!IsEmpty) ImmutableInterlocked.Update(ref _nodes, nodes => nodes.RemoveRange(nodes.Keys.Where(node => now - nodes[node].At > _lifetime)));
    }
}
