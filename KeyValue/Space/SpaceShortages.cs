using System.Collections.Immutable;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Whether a node's disk has room for writes. Sent as one byte.</summary>
internal enum SpaceState : byte
{
    Enough = 0,

    /// <summary>Too little is free, but snapshots are making room. Writes wait.</summary>
    Shrinking = 1,

    /// <summary>Too little is free, and the node can do nothing about it. Writes fail.</summary>
    Full = 2,

    /// <summary>Writes are accepted, but balancing moves no further replicas to this node.</summary>
    Tight = 3,
}

/// <summary>Tracks the nodes that have reported being short of disk space. Thread-safe.</summary>
internal sealed class SpaceShortages
{
    /// <summary>
    /// How long a reported shortage stays in effect. A node that stops repeating its report is down, and must not block
    /// writes to its groups.
    /// </summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private volatile ImmutableDictionary<NodeName, (SpaceState State, TimeSpan At)> _nodes = [];

    public SpaceState Of(NodeName node) => _nodes.GetValueOrDefault(node).State;

    public void Note(NodeName node, SpaceState state, TimeSpan now)
    {
        lock (_lock) _nodes = state == SpaceState.Enough ? _nodes.Remove(node) : _nodes.SetItem(node, (state, now));
    }

    public void ForgetOld(TimeSpan now)
    {
        if (_nodes.IsEmpty) return;
        lock (_lock) _nodes = _nodes.RemoveRange(_nodes.Keys.Where(node => now - _nodes[node].At > Lifetime));
    }

    /// <summary>The reason for a <see cref="SpaceRefusal"/>; null while all nodes of a group have room.</summary>
    public string? WhyNoSpace(GroupDescriptor group)
    {
        if (_nodes.IsEmpty) return null;
        string? reason = null;
        foreach (ReplicaPlacement replica in group.Replicas)
        {
            SpaceState state = Of(replica.Node);
            if (state == SpaceState.Shrinking) reason = $"{replica.Node} is making room on its nearly full disk";
            if (state != SpaceState.Full) continue;
            return $"{SpaceRefusal.FinalPrefix}The disk of {replica.Node} is nearly full, so {group.Group} takes " +
                "only reads and deletes";
        }
        return reason;
    }
}
