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
    /// <summary>With many more commands, the first rows would leave the cache before they are used.</summary>
    public const int Capacity = 64;

    private const int FetchedEntryBytes = 32 << 10;

    private readonly Place[] _places = new Place[Capacity];
    private int _count;
    private int _begun;

    /// <summary>Whether an added command is still to be run.</summary>
    public bool HasNext => _begun < _count;

    /// <summary>
    /// Prefetches the start of an entry. It has usually left the cache while it waited for its commit.
    /// </summary>
    public static void FetchEntry(ReadOnlySpan<byte> payload) =>
        Prefetch.Bytes(payload[..Math.Min(payload.Length, FetchedEntryBytes)]);

    /// <summary>Forgets all commands.</summary>
    public void Clear()
    {
        _places.AsSpan(0, _count).Clear();
        (_count, _begun) = (0, 0);
    }

    /// <summary>Adds a command by its first key.</summary>
    /// <param name="source">Holds the key; the same for all keys until <see cref="FetchRows"/>.</param>
    public void Add(OrderedMap map, ReadOnlySpan<byte> source, ReadOnlySpan<byte> key)
    {
        source.Overlaps(key, out int start);
        _places[_count++] = new Place { Next = map.Root, KeyStart = start, KeyLength = key.Length };
    }

    /// <summary>Adds a command that has no key.</summary>
    public void AddKeyless() => _count++;

    /// <summary>Finds the leaves of all added keys, and prefetches their rows.</summary>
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
    }

    /// <summary>Makes the next command the current one.</summary>
    public void BeginNext() => _begun++;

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
