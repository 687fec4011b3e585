using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.Node;

/// <summary>
/// An ordered map from bytes to bytes, in byte-wise order: a B+tree that copies a node before changing it only if a
/// snapshot may still see it. One writer; snapshots may be read from any thread while it goes on.
/// </summary>
internal sealed partial class OrderedMap
{
    private const int ArrayOverheadBytes = 24;

    /// <summary>The overhead of an entry's two arrays, including padding.</summary>
    private const int EntryOverheadBytes = (2 * ArrayOverheadBytes) + 4;

    private MapNode _root;
    private long _nodes;

    // The last write added the greatest key, so the next one probably does too, as in a restore.
    private bool _isAscending;

    /// <summary>Grows with every change, so that a cursor over the live map notices that it is outdated.</summary>
    internal long Version { get; private set; }

    public OrderedMap()
    {
        _root = new MapLeaf(_stamp);
        _nodes = 1;
    }

    /// <summary>
    /// Creates a map from a snapshot in constant time. The snapshot is unaffected, because the map copies each shared
    /// node before modifying it.
    /// </summary>
    public OrderedMap(OrderedMapSnapshot snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        _root = snapshot.Root;
        ShareForEver(snapshot.Stamp);
        _nodes = snapshot.Nodes;
    }

    public int Count => _root.Entries;

    /// <summary>Bytes of all keys and values, exactly.</summary>
    public long KeyValueBytes => _root.Bytes;

    /// <summary>Estimated heap use of keys, values and the tree, without nodes that only snapshots hold.</summary>
    public long MemoryBytes => MemoryBytesOf(_root, _nodes);

    /// <summary>The number of nodes in the tree, without those that only snapshots hold.</summary>
    internal long Nodes => _nodes;

    /// <summary>Counts the nodes by walking the tree, to check <see cref="Nodes"/>.</summary>
    internal long NodesFound() => CountNodes(_root);

    /// <summary>
    /// Gets a key's value. The array is not a copy: it is valid until the next write and must not be modified.
    /// </summary>
    public bool TryGet(ReadOnlySpan<byte> key, [MaybeNullWhen(false)] out byte[] value) =>
        TryGet(_root, key, out value);

    /// <summary>Gets a key's value, version and deadline. The array is not a copy.</summary>
    internal bool TryGet(ReadOnlySpan<byte> key, [MaybeNullWhen(false)] out byte[] value, out RowHeader header)
    {
        MapLeaf leaf = LeafOf(_root, key);
        int found = leaf.Find(key);
        value = found < 0 ? null : leaf.Values[found];
        header = found < 0 ? default : leaf.HeaderAt(found);
        return found >= 0;
    }

    /// <summary>Sets a key's value; true if the key is new. The key and the value are copied.</summary>
    public bool Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Set(key, value, default);

    /// <inheritdoc cref="Set(ReadOnlySpan{byte}, ReadOnlySpan{byte})"/>
    internal bool Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header)
    {
        if (_isAscending && TryAddLast(key, value, header)) return true;
        _isAscending = false;
        MapPath path = default;
        MapLeaf leaf = OwnLeafFor(key, ref path, out int place, out bool isLast);
        Version++;
        if (header.DeadlineMilliseconds != 0) path.NoteDeadline(header.DeadlineMilliseconds);
        int found = leaf.Find(key);
        if (found >= 0)
        {
            int growth = SetValue(leaf, found, value, header);
            if (growth != 0) path.Grow(0, growth);
            return false;
        }
        byte[] ownKey = key.ToArray();
        int at = leaf.Bound(key, afterEqual: false);
        _isAscending = isLast && at == leaf.Count;
        if (leaf.Count == MapNode.Capacity)
        {
            SplitLeaf(ref path, place, isLast, ownKey, ref leaf, ref at);
            // The split may have added a root to the path.
            if (header.DeadlineMilliseconds != 0) path.NoteDeadline(header.DeadlineMilliseconds);
        }
        leaf.Insert(at, ownKey, value.ToArray(), header);
        path.Grow(1, key.Length + value.Length);
        return true;
    }

    /// <summary>Removes a key; false if it was missing.</summary>
    public bool Remove(ReadOnlySpan<byte> key)
    {
        // Looked up first: removing a missing key must not copy nodes.
        if (!TryGet(key, out byte[]? value)) return false;
        Version++;
        Remove(Own(ref _root), key, key.Length + value.Length);
        while (_root is MapBranch { Count: 0 } only)
        {
            _root = only.Children[0];
            _nodes--;
        }
        return true;
    }

    /// <summary>A cursor over the map as it is now, usable until the next write.</summary>
    public OrderedMapCursor Cursor() => new(_root, this);

    internal static long MemoryBytesOf(MapNode root, long nodes) =>
        root.Bytes + ((long)root.Entries * EntryOverheadBytes) + (nodes * MapNode.NodeBytes);

    /// <summary>Estimated heap use of an array of bytes.</summary>
    internal static long ArrayBytes(long length) => ArrayOverheadBytes + ((length + 7) & ~7L);

    /// <summary>The leaf that a key belongs in.</summary>
    private static MapLeaf LeafOf(MapNode node, ReadOnlySpan<byte> key)
    {
        while (node is MapBranch branch) node = branch.Children[branch.Bound(key, afterEqual: true)];
        return (MapLeaf)node;
    }

    internal static bool TryGet(MapNode node, ReadOnlySpan<byte> key, [MaybeNullWhen(false)] out byte[] value)
    {
        MapLeaf leaf = LeafOf(node, key);
        int found = leaf.Find(key);
        value = found < 0 ? null : leaf.Values[found];
        return found >= 0;
    }

    /// <summary>Adds a key without a search, if it is above all others and the last leaf has room.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // Hot at startup, while the process loads its rows.
    private bool TryAddLast(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header)
    {
        MapPath path = default;
        MapNode node = Own(ref _root);
        for (; node is MapBranch branch; node = Own(ref branch.Children[branch.Count])) path.Add(branch);
        if (node.Count is 0 or MapNode.Capacity || key.SequenceCompareTo(node.Keys[node.Count - 1]) <= 0) return false;
        Version++;
        if (header.DeadlineMilliseconds != 0) path.NoteDeadline(header.DeadlineMilliseconds);
        ((MapLeaf)node).Insert(node.Count, key.ToArray(), value.ToArray(), header);
        path.Grow(1, key.Length + value.Length);
        return true;
    }

    /// <summary>
    /// Descends to the leaf for a key, copying any node on the path that is shared with a snapshot. Full branches are
    /// split on the way, so that a leaf's parent always has room for one more child.
    /// </summary>
    /// <param name="path">Gets the branches above the leaf, root first.</param>
    /// <param name="isLast">Whether the leaf holds the greatest keys of the map.</param>
    private MapLeaf OwnLeafFor(ReadOnlySpan<byte> key, ref MapPath path, out int place, out bool isLast)
    {
        place = 0;
        isLast = true;
        MapNode node = Own(ref _root);
        if (node is MapBranch { Count: MapNode.Capacity })
        {
            MapBranch root = GrowRoot();
            path.Add(root);
            node = SplitBranch(root, 0, key, out int half);
            isLast = half == root.Count;
        }
        while (node is MapBranch branch)
        {
            place = branch.Bound(key, afterEqual: true);
            node = Own(ref branch.Children[place]);
            if (node is MapBranch { Count: MapNode.Capacity }) node = SplitBranch(branch, place, key, out place);
            isLast &= place == branch.Count;
            path.Add(branch);
        }
        return (MapLeaf)node;
    }

    private MapBranch GrowRoot()
    {
        var root = new MapBranch(_stamp);
        root.Children[0] = _root;
        root.Grow(_root.Entries, _root.Bytes);
        root.EarliestDeadline = _root.EarliestDeadline;
        _root = root;
        _nodes++;
        return root;
    }

    /// <summary>Splits a full branch and returns the half that a key belongs in.</summary>
    private MapBranch SplitBranch(MapBranch parent, int place, ReadOnlySpan<byte> key, out int newPlace)
    {
        var left = (MapBranch)parent.Children[place];
        MapBranch right = left.Split(out byte[] separator);
        parent.InsertAfter(place, separator, right);
        _nodes++;
        bool goesRight = key.SequenceCompareTo(separator) >= 0;
        newPlace = goesRight ? place + 1 : place;
        return goesRight ? right : left;
    }

    private void SplitLeaf(
        ref MapPath path, int place, bool isLast, byte[] key, ref MapLeaf leaf, ref int at)
    {
        if (path.Last is not { } parent) path.Add(parent = GrowRoot());
        _nodes++;
        if (isLast && at == leaf.Count)
        {
            // Start an empty leaf instead of splitting in half, so that ascending inserts produce full leaves.
            leaf.Share();
            leaf = new MapLeaf(_stamp);
            parent.InsertAfter(place, key, leaf);
            at = 0;
            return;
        }
        MapLeaf right = leaf.Split();
        parent.InsertAfter(place, right.Keys[0], right);
        if (at <= leaf.Count) return;
        at -= leaf.Count;
        leaf = right;
    }

    /// <param name="bytes">The combined length of the key and its value.</param>
    private void Remove(MapNode node, ReadOnlySpan<byte> key, int bytes)
    {
        if (node is MapLeaf leaf)
        {
            leaf.RemoveAt(leaf.Find(key));
            return;
        }
        var branch = (MapBranch)node;
        int place = branch.Bound(key, afterEqual: true);
        MapNode child = Own(ref branch.Children[place]);
        Remove(child, key, bytes);
        branch.Grow(-1, -bytes);
        if (child.Count >= MapNode.MergeBelow) return;
        if (child.IsEmpty) RemoveEmpty(branch, place);
        else if (!TryMerge(branch, place)) TryMerge(branch, place - 1);
    }

    private void RemoveEmpty(MapBranch branch, int place)
    {
        // Do not remove a branch's last child. The branch now counts as empty too, and is removed by its own parent or
        // when the root collapses.
        if (branch.Count == 0) return;
        for (MapNode node = branch.Children[place]; ; node = ((MapBranch)node).Children[0])
        {
            _nodes--;
            if (node is MapLeaf) break;
        }
        branch.RemoveChild(place);
    }

    /// <summary>Merges a child with the next child, if both exist and the result has room to spare.</summary>
    private bool TryMerge(MapBranch branch, int place)
    {
        if (place < 0 || place == branch.Count) return false;
        MapNode next = branch.Children[place + 1];
        int merged = branch.Children[place].Count + next.Count + (next is MapBranch ? 1 : 0);
        if (merged > MapNode.MergedMost) return false;
        MapNode first = Own(ref branch.Children[place]);
        if (first is MapLeaf leaf) leaf.Merge((MapLeaf)next);
        else ((MapBranch)first).Merge(branch.Keys[place], (MapBranch)next);
        branch.RemoveChild(place + 1);
        _nodes--;
        return true;
    }
}
