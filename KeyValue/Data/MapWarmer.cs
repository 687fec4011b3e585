using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Finds the rows of the next few commands together, and prefetches the memory that they will touch. Otherwise each
/// write would wait for memory several times in turn. The write can then skip its own search of the tree. This only
/// saves time, and never changes what a command does.
/// </summary>
internal sealed class MapWarmer
{
    /// <summary>With many more commands, the first rows would leave the cache before they are used.</summary>
    public const int Capacity = 64;

    private readonly Place[] _places = new Place[Capacity];
    private int _count;
    private int _begun;

    /// <summary>Whether an added command is still to be applied.</summary>
    public bool HasNext => _begun < _count;

    /// <summary>The leaf for the current command's first key; empty if it is unknown.</summary>
    public LeafHint Hint => _begun == 0 ? default : _places[_begun - 1].Hint;

    /// <summary>Forgets all commands.</summary>
    public void Clear()
    {
        _places.AsSpan(0, _count).Clear();
        (_count, _begun) = (0, 0);
    }

    /// <summary>Adds a command, and prefetches the leaf that its first key belongs in.</summary>
    /// <param name="source">Holds the key; the same for all keys until <see cref="FetchValues"/>.</param>
    public void Add(OrderedMap map, ReadOnlySpan<byte> source, ReadOnlySpan<byte> key)
    {
        LeafHint hint = map.HintOf(key);
        hint.Leaf!.FetchForFind();
        source.Overlaps(key, out int start);
        _places[_count++] = new Place { Hint = hint, KeyStart = start, KeyLength = key.Length };
    }

    /// <summary>Adds a command that has no key.</summary>
    public void AddKeyless() => _count++;

    /// <summary>Prefetches the values of all added keys.</summary>
    public void FetchValues(ReadOnlySpan<byte> source)
    {
        Span<Place> places = _places.AsSpan(0, _count);
        foreach (ref Place place in places)
        {
            place.At = place.Hint.Leaf?.Find(source.Slice(place.KeyStart, place.KeyLength)) ?? -1;
            if (place.At < 0) continue;
            Prefetch.Bytes(ref place.Hint.Leaf!.Values[place.At], Unsafe.SizeOf<object>());
            place.Hint.Leaf.FetchMark(place.At);
        }
        foreach (ref Place place in places)
        {
            if (place.At >= 0) place.Hint.Leaf!.FetchValue(place.At);
        }
    }

    /// <summary>Makes the next command the current one.</summary>
    public void BeginNext() => _begun++;

    private struct Place
    {
        public LeafHint Hint;
        public int At;
        public int KeyStart;
        public int KeyLength;
    }
}
