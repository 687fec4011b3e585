using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Finds the rows of the next few commands together, and prefetches the memory that they will touch. Otherwise each
/// command would wait for memory several times in turn. This only saves time, and never changes what a command does.
/// </summary>
/// <remarks>
/// Reads count as commands here. Each command searches the tree again, which is now in the cache.
/// </remarks>
internal sealed class MapWarmer
{
    private readonly Place[] _places = new Place[RowHints.Most];
    private int _count;

    /// <summary>Adds a command by its first key.</summary>
    /// <param name="source">Holds the key; the same for all keys until <see cref="FetchRows"/>.</param>
    public void Add(OrderedMap map, ReadOnlySpan<byte> source, ReadOnlySpan<byte> key)
    {
        source.Overlaps(key, out int start);
        _places[_count++] = new Place { Next = map.Root, KeyStart = start, KeyLength = key.Length };
    }

    /// <summary>Finds the leaves of all added keys, prefetches their rows, and forgets the keys.</summary>
    public void FetchRows(ReadOnlySpan<byte> source)
    {
        Span<Place> places = _places.AsSpan(0, _count);
        while (Descend(places, source))
        {
        }
        foreach (ref Place place in places)
        {
            if (place.Leaf is { } leaf && place.At >= 0) leaf.FetchValue(place.At);
        }
        places.Clear();
        _count = 0;
    }

    /// <summary>
    /// Takes every key down one level of its tree. A node is prefetched in one call and first read in the next, so the
    /// nodes of all keys are loaded at the same time. Returns false once all keys have been searched in their leaves.
    /// </summary>
    private static bool Descend(Span<Place> places, ReadOnlySpan<byte> source)
    {
        bool goesOn = false;
        foreach (ref Place place in places)
        {
            ReadOnlySpan<byte> key = source.Slice(place.KeyStart, place.KeyLength);
            if (place.Next is MapBranch branch)
            {
                place.Next = branch.Children[branch.Bound(key, afterEqual: true)];
                MapNode.FetchForSearch(place.Next);
                goesOn = true;
            }
            else if (place.Next is MapLeaf leaf)
            {
                place.Next = null;
                place.Leaf = leaf;
                place.At = leaf.Find(key);
                if (place.At < 0) continue;
                Prefetch.Bytes(ref leaf.Values[place.At], Unsafe.SizeOf<object>());
                leaf.FetchHeader(place.At);
            }
        }
        return goesOn;
    }

    private struct Place
    {
        /// <summary>The node in which the key is searched next; null once its leaf has been searched.</summary>
        public MapNode? Next;
        public MapLeaf? Leaf;
        public int At;
        public int KeyStart;
        public int KeyLength;
    }
}
