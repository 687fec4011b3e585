using System.Runtime.InteropServices;
using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <content>Merging two maps into one.</content>
internal sealed partial class OrderedMap
{
    /// <summary>
    /// Takes over the keys of another map, which must all be above this map's keys or all below. The other map must not
    /// be used afterwards. Snapshots of both stay valid. Visits a few nodes per level of the trees.
    /// </summary>
    /// <param name="isAbove">Whether the other's keys are the higher ones.</param>
    public void Join(OrderedMap other, bool isAbove)
    {
        ArgumentNullException.ThrowIfNull(other);
        if (other.Count == 0) return;
        Version++;
        // This map cannot tell which of the other's nodes are in snapshots, or when their loans end.
        ShareForEver(Math.Max(_stamp, other._stamp));
        if (Count == 0)
        {
            (_root, _nodes) = (other._root, other._nodes);
            return;
        }
        (OrderedMap left, OrderedMap right) = isAbove ? (this, other) : (other, this);
        byte[] separator = right.KeyAt(0);
        Invariant.Require(left.KeyAt(left.Count - 1).AsSpan().SequenceCompareTo(separator) < 0,
            "cannot merge two maps whose key ranges overlap");
        _nodes += other._nodes;
        Merged merged = MergeTrees(left._root, HeightOf(left._root), right._root, HeightOf(right._root), separator);
        if (merged.Second is null)
        {
            _root = merged.First;
            return;
        }
        _root = MapBranch.Of(_stamp, [merged.First, merged.Second], [merged.Separator]);
        _nodes++;
    }

    private static int HeightOf(MapNode node)
    {
        int height = 0;
        for (; node is MapBranch branch; node = branch.Children[0]) height++;
        return height;
    }

    /// <summary>Merges two trees into one or two subtrees with the height of the taller tree.</summary>
    private Merged MergeTrees(MapNode left, int leftHeight, MapNode right, int rightHeight, byte[] separator)
    {
        if (leftHeight == 0 && rightHeight == 0) return MergeLeaves((MapLeaf)left, (MapLeaf)right, separator);
        var children = new List<MapNode>();
        var keys = new List<byte[]>();
        int branches = 0;
        MapNode last = left, first = right;
        if (leftHeight >= rightHeight)
        {
            var branch = (MapBranch)left;
            children.AddRange(branch.Children[..branch.Count]);
            keys.AddRange(branch.Keys[..branch.Count]);
            last = branch.Children[branch.Count];
            branches++;
        }
        if (rightHeight >= leftHeight)
        {
            first = ((MapBranch)right).Children[0];
            branches++;
        }
        int height = Math.Max(leftHeight, rightHeight) - 1;
        Merged seam = MergeTrees(last, Math.Min(leftHeight, height), first, Math.Min(rightHeight, height), separator);
        children.Add(seam.First);
        if (seam.Second is not null)
        {
            keys.Add(seam.Separator);
            children.Add(seam.Second);
        }
        if (rightHeight >= leftHeight)
        {
            var branch = (MapBranch)right;
            keys.AddRange(branch.Keys[..branch.Count]);
            children.AddRange(branch.Children[1..(branch.Count + 1)]);
        }
        return Pack(CollectionsMarshal.AsSpan(children), CollectionsMarshal.AsSpan(keys), branches);
    }

    private Merged MergeLeaves(MapLeaf left, MapLeaf right, byte[] separator)
    {
        if (left.Count + right.Count > MapNode.MergedMost) return new Merged(left, separator, right);
        MapLeaf one = left.CopyFor(_stamp);
        one.Merge(right);
        _nodes--;
        return new Merged(one, separator, null);
    }

    /// <summary>
    /// Packs the children of one or two branches into a single branch if they fit well, so that repeated cutting and
    /// merging leaves no nearly empty nodes.
    /// </summary>
    private Merged Pack(ReadOnlySpan<MapNode> children, ReadOnlySpan<byte[]> keys, int branches)
    {
        bool fits = keys.Length <= (branches == 1 ? MapNode.Capacity : MapNode.MergedMost);
        _nodes += (fits ? 1 : 2) - branches;
        if (fits) return new Merged(MapBranch.Of(_stamp, children, keys), [], null);
        int half = children.Length / 2;
        return new Merged(MapBranch.Of(_stamp, children[..half], keys[..(half - 1)]), keys[half - 1],
            MapBranch.Of(_stamp, children[half..], keys[half..]));
    }

    /// <param name="Separator">Above all keys of the first node, and at most the first key of the second.</param>
    private readonly record struct Merged(MapNode First, byte[] Separator, MapNode? Second);
}
