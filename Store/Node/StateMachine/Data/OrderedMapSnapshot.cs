using System.Diagnostics.CodeAnalysis;

namespace Orleans.Raft.Node;

/// <summary>
/// An <see cref="OrderedMap"/> as it was at one moment; may be read from any thread. It never changes, unless it was
/// only lent and the loan has ended.
/// </summary>
internal sealed class OrderedMapSnapshot
{
    /// <param name="stamp">No node of the snapshot has a higher stamp.</param>
    internal OrderedMapSnapshot(MapNode root, long stamp, long nodes)
    {
        Root = root;
        Stamp = stamp;
        Nodes = nodes;
    }

    internal MapNode Root { get; }

    internal long Stamp { get; }

    internal long Nodes { get; }

    public int Count => Root.Entries;

    /// <summary>
    /// Estimated heap use. Most of this memory is shared with the live map until that map has changed substantially.
    /// </summary>
    public long MemoryBytes => OrderedMap.MemoryBytesOf(Root, Nodes);

    /// <summary>The value of a key. The array must not be changed.</summary>
    public bool TryGet(ReadOnlySpan<byte> key, [MaybeNullWhen(false)] out byte[] value) =>
        OrderedMap.TryGet(Root, key, out value);

    public OrderedMapCursor Cursor() => new(Root, null);
}
