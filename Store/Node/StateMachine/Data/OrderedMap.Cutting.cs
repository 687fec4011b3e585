using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Cutting a map in two.</content>
internal sealed partial class OrderedMap
{
    /// <summary>
    /// Moves all keys from <paramref name="key"/> onwards into a new map, and returns that map. Only the nodes on the
    /// path to the key are rebuilt; the other nodes are reused, and copied on the first write. The method visits only
    /// branches, which are about one node in sixty.
    /// </summary>
    public OrderedMap CutFrom(ReadOnlySpan<byte> key)
    {
        Version++;
        (MapNode? below, MapNode? above) = Cut(_root, key);
        MapNode rightRoot = Collapse(above);
        var right = new OrderedMap(new OrderedMapSnapshot(rightRoot, _stamp, CountNodes(rightRoot)));
        _root = Collapse(below);
        _nodes = CountNodes(_root);
        // The new map cannot know this map's snapshots and loans. Both maps therefore treat all old nodes as shared.
        ShareForEver(_stamp);
        return right;
    }

    /// <summary>Removes the keys of a range by two cuts, and returns their number.</summary>
    internal int RemoveRange(KeyRange range)
    {
        OrderedMap removed = CutFrom(range.Start.Span);
        if (!range.End.IsEmpty) Join(removed.CutFrom(range.End.Span), isAbove: true);
        return removed.Count;
    }

    /// <summary>
    /// Cuts a tree into the keys below a key and the rest. Both parts keep the tree's height; an empty part is null.
    /// </summary>
    private static (MapNode? Below, MapNode? Above) Cut(MapNode node, ReadOnlySpan<byte> key)
    {
        if (node is MapLeaf leaf)
        {
            int at = leaf.Bound(key, afterEqual: false);
            return (leaf.Part(0, at), leaf.Part(at, leaf.Count));
        }
        var branch = (MapBranch)node;
        int place = branch.Bound(key, afterEqual: true);
        (MapNode? below, MapNode? above) = Cut(branch.Children[place], key);
        return (branch.Part(0, place, last: below), branch.Part(place + 1, branch.Count + 1, first: above));
    }

    private MapNode Collapse(MapNode? root)
    {
        while (root is MapBranch { Count: 0 } only) root = only.Children[0];
        return root ?? new MapLeaf(_stamp);
    }

    /// <summary>Counts a tree's nodes. All leaves have the same depth, so only branches need to be visited.</summary>
    private static long CountNodes(MapNode node)
    {
        if (node is not MapBranch branch) return 1;
        if (branch.Children[0] is MapLeaf) return branch.Count + 2;
        long count = 1;
        foreach (MapNode child in branch.Children[..(branch.Count + 1)]) count += CountNodes(child);
        return count;
    }
}
