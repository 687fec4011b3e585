using System.Collections.Immutable;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Whether a node's disk and memory have room for writes. Sent as one byte.</summary>
internal enum SpaceState : byte
{
    Enough = 0,

    /// <summary>There is too little room, but snapshots are making more. Writes wait.</summary>
    Shrinking = 1,

    /// <summary>Too little of the disk is free, and the node can do nothing about it. Writes fail.</summary>
    Full = 2,

    /// <summary>Writes are accepted, but balancing moves no further replicas to this node.</summary>
    Tight = 3,

    /// <summary>The data has reached its limit in memory. Writes fail.</summary>
    MemoryFull = 4,

    /// <summary>Like <see cref="Full"/>, and the reserve is used up too.</summary>
    DiskExhausted = 5,

    /// <summary>Like <see cref="MemoryFull"/>, and the reserve is used up too.</summary>
    MemoryExhausted = 6,
}

/// <summary>Tracks the nodes that have reported being short of disk space or memory. Thread-safe.</summary>
internal sealed class SpaceShortages
{
    /// <summary>
    /// How long a reported shortage stays in effect. A node that stops repeating its report is down, and must not block
    /// writes to its groups.
    /// </summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private volatile ImmutableDictionary<NodeName, (SpaceState State, TimeSpan At)> _nodes = [];

    public bool IsAnyMemoryFull => !_nodes.IsEmpty
        && _nodes.Values.Any(node => node.State is SpaceState.MemoryFull or SpaceState.MemoryExhausted);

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
    public string? WhyNoSpace(GroupDescriptor group, bool usesReserve)
    {
        if (_nodes.IsEmpty) return null;
        string? reason = null;
        foreach (ReplicaPlacement replica in group.Replicas)
        {
            switch (Of(replica.Node))
            {
                case SpaceState.Shrinking:
                    reason = $"{replica.Node} is making room on its disk or in its memory";
                    break;
                case SpaceState.Full when !usesReserve:
                case SpaceState.DiskExhausted:
                    return Refuse($"{SpaceRefusal.DiskPrefix}The disk", replica.Node, group.Group);
                case SpaceState.MemoryFull when !usesReserve:
                case SpaceState.MemoryExhausted:
                    return Refuse($"{SpaceRefusal.MemoryPrefix}The memory", replica.Node, group.Group);
            }
        }
        return reason;
    }

    private static string Refuse(string what, NodeName node, GroupId group) =>
        $"{what} of {node} is nearly full, so {group} takes only reads and deletes";
}
