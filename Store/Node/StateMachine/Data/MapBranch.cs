using System.Runtime.CompilerServices;

namespace Orleans.Raft.Node;

/// <summary>
/// An inner node with <c>Count + 1</c> children. Key <c>i</c> is greater than all keys of child <c>i</c>, and less than
/// or equal to the first key of child <c>i + 1</c>.
/// </summary>
internal sealed class MapBranch(long stamp) : MapNode(stamp)
{
    private ChildArray _children;
    private int _entries;

    public Span<MapNode> Children => _children;

    public override int Entries => _entries;

    public override bool IsEmpty => Count == 0 && Children[0].IsEmpty;

    public override MapBranch CopyFor(long stamp)
    {
        var copy = new MapBranch(stamp);
        copy.CopyKeys(this);
        copy._children = _children;
        copy.EarliestDeadline = EarliestDeadline;
        copy.Grow(_entries, Bytes);
        return copy;
    }

    /// <summary>Adjusts the totals after entries were added or removed below this branch.</summary>
    public void Grow(int entries, long bytes)
    {
        _entries += entries;
        Bytes += bytes;
    }

    /// <summary>Sums the children's totals.</summary>
    private void Measure()
    {
        foreach (MapNode child in Children[..(Count + 1)]) Grow(child.Entries, child.Bytes);
        MeasureDeadlines();
    }

    /// <summary>Sets the earliest deadline to the lowest of the children's.</summary>
    public void MeasureDeadlines()
    {
        long earliest = long.MaxValue;
        foreach (MapNode child in Children[..(Count + 1)]) earliest = Math.Min(earliest, child.EarliestDeadline);
        EarliestDeadline = earliest;
    }

    /// <summary>
    /// Inserts a child and its separator after child <paramref name="at"/>. This branch's totals already include the
    /// child's entries.
    /// </summary>
    public void InsertAfter(int at, byte[] separator, MapNode child)
    {
        OpenGap(Children, at + 1, Count + 1);
        Children[at + 1] = child;
        InsertKey(at, separator);
    }

    /// <summary>
    /// Removes an empty child, whose neighbour takes over its key range. It must not be the only child.
    /// </summary>
    public void RemoveChild(int at)
    {
        CloseGap(Children, at, Count + 1);
        RemoveKey(Math.Max(at - 1, 0));
    }

    /// <summary>Moves the upper half into a new branch, which is returned with the key that separates the
    /// two.</summary>
    public MapBranch Split(out byte[] separator)
    {
        int middle = Count / 2;
        separator = Keys[middle];
        var right = new MapBranch(Stamp);
        right.AddKeys(Keys[(middle + 1)..Count]);
        Children[(middle + 1)..(Count + 1)].CopyTo(right.Children);
        Children[(middle + 1)..(Count + 1)].Clear();
        CutKeys(middle);
        right.Measure();
        Grow(-right.Entries, -right.Bytes);
        return right;
    }

    /// <summary>
    /// Builds a branch from a range of the children, with an optional extra child before or after them. No map may
    /// change the new branch. Null if it would have no children.
    /// </summary>
    /// <param name="first">The remainder of the child before the range.</param>
    /// <param name="last">The remainder of the child after the range.</param>
    public MapBranch? Part(int start, int end, MapNode? first = null, MapNode? last = null)
    {
        var part = new MapBranch(Stamp);
        int count = 0;
        if (first is not null) part.Children[count++] = first;
        Children[start..end].CopyTo(part.Children[count..]);
        count += end - start;
        if (last is not null) part.Children[count++] = last;
        if (count == 0) return null;
        part.AddKeys(Keys.Slice(first is null ? start : start - 1, count - 1));
        part.Measure();
        return part;
    }

    /// <summary>A branch of these children, with the keys that separate them.</summary>
    public static MapBranch Of(long stamp, ReadOnlySpan<MapNode> children, ReadOnlySpan<byte[]> keys)
    {
        var branch = new MapBranch(stamp);
        children.CopyTo(branch.Children);
        branch.AddKeys(keys);
        branch.Measure();
        return branch;
    }

    /// <summary>Appends all children of the next branch; <paramref name="separator"/> stood between the two.</summary>
    public void Merge(byte[] separator, MapBranch next)
    {
        next.Children[..(next.Count + 1)].CopyTo(Children[(Count + 1)..]);
        AddKeys([separator]);
        AddKeys(next.Keys[..next.Count]);
        Grow(next.Entries, next.Bytes);
        EarliestDeadline = Math.Min(EarliestDeadline, next.EarliestDeadline);
    }

    [InlineArray(Capacity + 1)]
    private struct ChildArray
    {
        private MapNode _item;
    }
}
