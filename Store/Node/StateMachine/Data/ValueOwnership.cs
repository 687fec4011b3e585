namespace Orleans.Raft.Node;

/// <summary>
/// Says which values of a <see cref="MapLeaf"/> may be overwritten in place. Bit i of each mask stands for value i. The
/// invariants hold in every leaf that the map may modify.
/// </summary>
internal struct ValueOwnership
{
    /// <summary>Invariant: only the map and its lent snapshots can see these values.</summary>
    private ulong _own;

    /// <summary>
    /// The values that were allocated under the leaf's stamp. Invariant: while the map is lent, only the map can see
    /// them. That holds because a lent map modifies only leaves that are newer than all snapshots.
    /// </summary>
    private ulong _fresh;

    /// <summary>The ownership for a copy of a leaf that only lent snapshots share.</summary>
    public readonly ValueOwnership ForCopy() => new() { _own = _own };

    /// <param name="isLent">Whether the map has a lent snapshot.</param>
    public readonly bool MayOverwrite(int at, bool isLent) => ((isLent ? _fresh : _own) & (1UL << at)) != 0;

    /// <summary>Records that a value was just allocated.</summary>
    public void Take(int at)
    {
        _own |= 1UL << at;
        _fresh |= 1UL << at;
    }

    /// <summary>Makes room for a value that was just allocated.</summary>
    public void Insert(int at)
    {
        (_own, _fresh) = (OpenGap(_own, at), OpenGap(_fresh, at));
        Take(at);
    }

    public void RemoveAt(int at) => (_own, _fresh) = (CloseGap(_own, at), CloseGap(_fresh, at));

    /// <summary>Removes the values from an index on, and returns their ownership.</summary>
    public ValueOwnership CutFrom(int at)
    {
        var upper = new ValueOwnership { _own = _own >> at, _fresh = _fresh >> at };
        _own &= Below(at);
        _fresh &= Below(at);
        return upper;
    }

    /// <summary>Adds the values of a leaf with the same stamp, from an index on.</summary>
    public void Append(ValueOwnership next, int at)
    {
        _own |= next._own << at;
        _fresh |= next._fresh << at;
    }

    private static ulong OpenGap(ulong mask, int at) => (mask & Below(at)) | ((mask & ~Below(at)) << 1);

    private static ulong CloseGap(ulong mask, int at) => (mask & Below(at)) | ((mask >> 1) & ~Below(at));

    /// <summary>A mask of the bits below an index, which must be less than <see cref="MapNode.Capacity"/>.</summary>
    private static ulong Below(int at) => (1UL << at) - 1;
}
