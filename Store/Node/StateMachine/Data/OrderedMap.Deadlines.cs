using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <content>
/// Rows with a deadline. Each node stores the earliest deadline in its subtree, so a search for expired rows skips most
/// other rows. Rows without a deadline add no cost.
/// </content>
internal sealed partial class OrderedMap
{
    /// <summary>No row has an earlier deadline than this; <see cref="long.MaxValue"/> if none has one.</summary>
    internal long EarliestDeadline => _root.EarliestDeadline;

    /// <summary>How many rows have a deadline. Looks at every leaf with such rows.</summary>
    internal int CountDeadlines() => CountDeadlines(_root);

    /// <summary>
    /// Collects, in key order, up to <paramref name="most"/> keys whose deadline is at or before the given time.
    /// </summary>
    /// <param name="found">Receives the keys. They are the map's internal arrays, not copies.</param>
    internal void FindDue(long timeMilliseconds, int most, List<byte[]> found) =>
        FindDue(_root, timeMilliseconds, most, found);

    /// <summary>
    /// Shifts all deadlines to convert them to another group's time. The map must not share nodes with a snapshot.
    /// </summary>
    internal void ShiftDeadlines(long byMilliseconds) => ShiftDeadlines(_root, byMilliseconds);

    private void ShiftDeadlines(MapNode node, long by)
    {
        if (node.EarliestDeadline == long.MaxValue) return;
        Invariant.Require(Owns(node), "cannot shift deadlines in a node that a snapshot shares");
        if (node is MapLeaf leaf)
        {
            leaf.ShiftDeadlines(by);
            return;
        }
        var branch = (MapBranch)node;
        foreach (MapNode child in branch.Children[..(branch.Count + 1)]) ShiftDeadlines(child, by);
        branch.MeasureDeadlines();
    }

    private static int CountDeadlines(MapNode node)
    {
        if (node.EarliestDeadline == long.MaxValue) return 0;
        if (node is MapLeaf leaf) return leaf.DeadlineCount;
        int count = 0;
        var branch = (MapBranch)node;
        foreach (MapNode child in branch.Children[..(branch.Count + 1)]) count += CountDeadlines(child);
        return count;
    }

    private static void FindDue(MapNode node, long time, int most, List<byte[]> found)
    {
        if (node.EarliestDeadline > time || found.Count >= most) return;
        // The earliest deadline depends only on the rows, so it is safe to write it to a shared node. Any other writer
        // stores the same value, and a reader that sees the old one only searches more than it needs to.
        if (node is MapLeaf leaf)
        {
            for (int i = 0; i < leaf.Count && found.Count < most; i++)
                if (leaf.HeaderAt(i).DeadlineMilliseconds is > 0 and var deadline && deadline <= time)
                    found.Add(leaf.Keys[i]);
            leaf.MeasureDeadlines();
            return;
        }
        var branch = (MapBranch)node;
        foreach (MapNode child in branch.Children[..(branch.Count + 1)]) FindDue(child, time, most, found);
        branch.MeasureDeadlines();
    }
}
