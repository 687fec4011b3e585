using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <content>
/// Which nodes and values the map shares with snapshots. A snapshot is either kept for ever, or lent. Once all loans
/// have ended, the map again changes in place what it shared only with them. That spares the garbage collector a copy
/// of every row that is overwritten between two snapshot files.
/// </content>
internal sealed partial class OrderedMap
{
    /// <summary>The stamp of new nodes. Invariant: no snapshot holds a node with this stamp or a higher one.</summary>
    private long _stamp = 1;

    /// <summary>Invariant: a node with this stamp or a higher one is shared at most with lent snapshots.</summary>
    private long _firstUnkeptStamp = 1;

    /// <summary>The number of lent snapshots that may still be read.</summary>
    private int _loans;

    /// <summary>
    /// Returns an immutable view of the map in constant time. Afterwards, each node is copied the first time that a
    /// write modifies it.
    /// </summary>
    public OrderedMapSnapshot Snapshot()
    {
        var snapshot = new OrderedMapSnapshot(_root, _stamp, _nodes);
        ShareForEver(_stamp);
        return snapshot;
    }

    /// <summary>
    /// Like <see cref="Snapshot"/>, but the view is valid only until the caller calls <see cref="EndLoan"/>. No map may
    /// be made from it.
    /// </summary>
    internal OrderedMapSnapshot Lend()
    {
        _loans++;
        return new OrderedMapSnapshot(_root, _stamp++, _nodes);
    }

    /// <summary>Ends one loan. Like a write, this must not run at the same time as another use of the map.</summary>
    internal void EndLoan()
    {
        Invariant.Require(_loans > 0, "cannot end a loan of a map that is not lent");
        _loans--;
    }

    /// <summary>From now on, no node with this stamp or a lower one is changed in place.</summary>
    private void ShareForEver(long stamp) => _firstUnkeptStamp = _stamp = stamp + 1;

    /// <summary>Whether the map may change a node in place, because no snapshot can read it.</summary>
    private bool Owns(MapNode node) => node.Stamp >= (_loans == 0 ? _firstUnkeptStamp : _stamp);

    /// <summary>Replaces a node with a copy if it is shared.</summary>
    private MapNode Own(ref MapNode node)
    {
        if (Owns(node)) return node;
        MapNode shared = node;
        node = shared.CopyFor(_stamp);
        // Only loans hold such a leaf's values, and SetValue overwrites none of them until all loans have ended.
        if (shared is MapLeaf leaf && leaf.Stamp >= _firstUnkeptStamp) ((MapLeaf)node).InheritOwnership(leaf);
        return node;
    }

    /// <summary>Sets a value in a leaf that the map owns, and returns the growth in bytes.</summary>
    private int SetValue(MapLeaf leaf, int at, ReadOnlySpan<byte> value, RowHeader header) =>
        leaf.SetValue(at, value, header, isLent: _loans > 0);
}
