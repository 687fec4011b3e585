namespace Orleans.Raft.KeyValue;

/// <content>Overwriting a row whose leaf was found earlier.</content>
public sealed partial class OrderedMap
{
    // How many of the changes that Version counts were made by TryOverwrite.
    private long _overwrites;

    /// <summary>
    /// Counts all changes except those of <see cref="TryOverwrite"/>. Invariant: no leaf leaves the tree while this
    /// number stays the same.
    /// </summary>
    private long OtherChanges => Version - _overwrites;

    /// <summary>Makes a hint for <see cref="TryOverwrite"/>, from a leaf that is in the tree now.</summary>
    internal LeafHint HintTo(MapLeaf leaf) => new(this, leaf, OtherChanges);

    /// <summary>
    /// Overwrites a row without searching the tree. The row must be in the hint's leaf, and no snapshot may share that
    /// leaf. The value must keep its size and get no deadline, because the branches above the leaf record both.
    /// </summary>
    /// <param name="hint">Any hint, even an outdated one or one of another key or map.</param>
    /// <returns>False if nothing was changed, and the caller must use <c>Set</c>.</returns>
    internal bool TryOverwrite(in LeafHint hint, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowMark mark)
    {
        if (hint.Map != this || hint.OtherChanges != OtherChanges || mark.DeadlineMilliseconds != 0) return false;
        MapLeaf leaf = hint.Leaf!;
        if (!Owns(leaf)) return false;
        int at = leaf.Find(key);
        if (at < 0 || leaf.Values[at].Length != value.Length) return false;
        Version++;
        _overwrites++;
        SetValue(leaf, at, value, mark);
        return true;
    }
}

/// <summary>A leaf that was part of a map at some moment. The default value names no leaf.</summary>
internal readonly record struct LeafHint(OrderedMap? Map, MapLeaf? Leaf, long OtherChanges);
