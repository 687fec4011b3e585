using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.Node;

/// <summary>
/// A node of an <see cref="OrderedMap"/>, with sorted keys. The leading bytes that all its keys have in common are the
/// "shared" bytes. For each key, the node caches the next eight bytes as a big-endian number, called the key's
/// "prefix", so most comparisons need not load the key.
/// </summary>
internal abstract class MapNode(long stamp)
{
    public const int Capacity = 64;

    /// <summary>
    /// A node with fewer keys than this is merged with a neighbour, if the merged node would have room to spare.
    /// </summary>
    public const int MergeBelow = Capacity / 4;

    /// <summary>
    /// The maximum number of keys in a merged node. It leaves room, so that the next insert does not split it again.
    /// </summary>
    public const int MergedMost = Capacity * 3 / 4;

    /// <summary>Estimated heap use of a node: one object that holds its arrays. Most nodes are leaves.</summary>
    public const int NodeBytes = 72 + HeadBytes + (((4 * 8) + 1) * Capacity);

    private const int PrefixBytes = 8;
    private const int HeadBytes = 24;

    /// <summary>
    /// The copy-on-write generation of this node. From it the map knows whether a snapshot may share the node, which
    /// it must then not modify.
    /// </summary>
    public readonly long Stamp = stamp;

    public int Count;

    /// <summary>Invariant: the bytes of all keys and values in or below this node.</summary>
    public long Bytes;

    /// <summary>
    /// Invariant: no row in or below this node has an earlier deadline. This is only a lower bound: when a row is
    /// overwritten or removed, the value is not updated until the next search for expired rows.
    /// </summary>
    public long EarliestDeadline = long.MaxValue;

    /// <summary>Invariant: all keys agree in their first <c>_shared</c> bytes; 0 if there is no key.</summary>
    private int _shared;

    /// <summary>Invariant: <c>_prefixes[i] == PrefixOf(Keys[i], _shared)</c>.</summary>
    private PrefixArray _prefixes;

    /// <summary>
    /// The eight bytes that follow each key's prefix. The array is allocated only once two keys have the same prefix,
    /// for example when the node holds keys of several tables. Invariant:
    /// <c>_nextPrefixes[i] == NextPrefixOf(Keys[i])</c>.
    /// </summary>
    private ulong[]? _nextPrefixes;

    private KeyArray _keys;

    /// <summary>Invariant: item i is the length of key i after the shared bytes, capped at 255.</summary>
    private RestArray _rests;

    /// <summary>Invariant: holds a copy of the shared bytes, truncated to the size of this array.</summary>
    private HeadArray _head;

    public Span<byte[]> Keys => _keys;

    /// <summary>How many keys and values are stored in or below this node.</summary>
    public abstract int Entries { get; }

    /// <summary>Whether nothing is stored in or below this node.</summary>
    public abstract bool IsEmpty { get; }

    /// <summary>Creates a writable copy of this node for the map with the given stamp.</summary>
    public abstract MapNode CopyFor(long stamp);

    /// <summary>The index of a key, or -1.</summary>
    public int Find(ReadOnlySpan<byte> key)
    {
        if (key.Length < _shared) return -1;
        ulong prefix = PrefixOf(key, _shared);
        int low = FirstPrefixNotBelow(prefix);
        if (low == Count || _prefixes[low] != prefix) return -1;
        low = SkipLowerNextPrefixes(key, prefix, low);
        if (!IsCachedAlike(low, key, prefix)) return -1;
        if (IsKey(low, key)) return low;
        if (!IsCachedAlike(low + 1, key, prefix)) return -1;
        int at = BoundAmongEqualPrefixes(key, prefix, low, afterEqual: false);
        return at < Count && key.SequenceEqual(Keys[at]) ? at : -1;
    }

    /// <summary>
    /// Whether the given key equals the key at an index. Their cached bytes must already be known to match. The stored
    /// key is not loaded if the cached bytes cover all of it.
    /// </summary>
    private bool IsKey(int at, ReadOnlySpan<byte> key)
    {
        int rest = key.Length - _shared;
        int cached = _nextPrefixes is null ? PrefixBytes : 2 * PrefixBytes;
        if (rest > cached || _shared > HeadBytes) return key.SequenceEqual(Keys[at]);
        return _rests[at] == rest && key[.._shared].SequenceEqual(Head);
    }

    private ReadOnlySpan<byte> Head => ((ReadOnlySpan<byte>)_head)[..Math.Min(_shared, HeadBytes)];

    /// <summary>
    /// The index of the first key that is greater than or equal to the given key, or Count if there is none. With
    /// <paramref name="afterEqual"/>, the key must be strictly greater.
    /// </summary>
    public int Bound(ReadOnlySpan<byte> key, bool afterEqual)
    {
        if (_shared > 0)
        {
            ReadOnlySpan<byte> shared = _shared <= HeadBytes ? Head : Keys[0].AsSpan(0, _shared);
            int order = key[..Math.Min(key.Length, _shared)].SequenceCompareTo(shared);
            if (order != 0) return order < 0 ? 0 : Count;
        }
        ulong prefix = PrefixOf(key, _shared);
        int low = FirstPrefixNotBelow(prefix);
        if (low == Count || _prefixes[low] != prefix) return low;
        low = SkipLowerNextPrefixes(key, prefix, low);
        return IsCachedAlike(low, key, prefix) ? BoundAmongEqualPrefixes(key, prefix, low, afterEqual) : low;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // Unoptimised, every inline array access is a call.
    protected void InsertKey(int at, byte[] key)
    {
        int common = _shared == 0 ? 0 : key.AsSpan().CommonPrefixLength(Keys[0].AsSpan(0, _shared));
        if (common < _shared) Share(common);
        OpenGap(Keys, at, Count);
        OpenGap<ulong>(_prefixes, at, Count);
        OpenGap<byte>(_rests, at, Count);
        if (_nextPrefixes is not null) OpenGap<ulong>(_nextPrefixes, at, Count);
        Keys[at] = key;
        SetPrefix(at);
        ulong prefix = _prefixes[at];
        Count++;
        bool isAmbiguous = (at > 0 && _prefixes[at - 1] == prefix) || (at + 1 < Count && _prefixes[at + 1] == prefix);
        if (isAmbiguous) Share();
    }

    protected void RemoveKey(int at)
    {
        CloseGap(Keys, at, Count);
        CloseGap<ulong>(_prefixes, at, Count);
        CloseGap<byte>(_rests, at, Count);
        if (_nextPrefixes is not null) CloseGap<ulong>(_nextPrefixes, at, Count);
        Count--;
        if (Count == 0) _shared = 0;
    }

    /// <summary>Drops all keys from an index on.</summary>
    protected void CutKeys(int count)
    {
        Keys[count..Count].Clear();
        Count = count;
        Share();
    }

    /// <summary>Appends keys, which must be greater than all existing keys.</summary>
    protected void AddKeys(ReadOnlySpan<byte[]> keys)
    {
        keys.CopyTo(Keys[Count..]);
        Count += keys.Length;
        Share(SharedLength());
    }

    protected void CopyKeys(MapNode source)
    {
        source.Keys[..source.Count].CopyTo(Keys);
        _prefixes = source._prefixes;
        _rests = source._rests;
        _nextPrefixes = (ulong[]?)source._nextPrefixes?.Clone();
        _head = source._head;
        Count = source.Count;
        _shared = source._shared;
    }

    /// <summary>Recomputes the number of shared bytes, and rebuilds the cached prefixes if it has changed.</summary>
    public void Share()
    {
        int shared = SharedLength();
        if (shared != _shared) Share(shared);
        else if (_nextPrefixes is null) CacheNextPrefixesIfUseful();
    }

    private int SharedLength() => Count < 2 ? 0 : Keys[0].AsSpan().CommonPrefixLength(Keys[Count - 1]);

    private void Share(int shared)
    {
        _shared = shared;
        if (Count > 0) Keys[0].AsSpan(0, Math.Min(shared, HeadBytes)).CopyTo(_head);
        _nextPrefixes = null;
        for (int i = 0; i < Count; i++) SetPrefix(i);
        CacheNextPrefixesIfUseful();
    }

    private void CacheNextPrefixesIfUseful()
    {
        int at = 1;
        while (at < Count && _prefixes[at] != _prefixes[at - 1]) at++;
        if (at >= Count) return;
        _nextPrefixes = new ulong[Capacity];
        for (int i = 0; i < Count; i++) _nextPrefixes[i] = NextPrefixOf(Keys[i]);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ulong NextPrefixOf(ReadOnlySpan<byte> key) => PrefixOf(key, Math.Min(_shared + PrefixBytes, key.Length));

    /// <summary>
    /// Among the keys with the same prefix as the given key, skips those whose next eight bytes are lower.
    /// </summary>
    private int SkipLowerNextPrefixes(ReadOnlySpan<byte> key, ulong prefix, int low)
    {
        if (_nextPrefixes is not { } nextPrefixes) return low;
        ulong next = NextPrefixOf(key);
        while (low < Count && _prefixes[low] == prefix && nextPrefixes[low] < next) low++;
        return low;
    }

    /// <summary>Whether the index holds a key whose cached bytes equal those of the given key.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsCachedAlike(int at, ReadOnlySpan<byte> key, ulong prefix) =>
        at < Count && _prefixes[at] == prefix && (_nextPrefixes is null || _nextPrefixes[at] == NextPrefixOf(key));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void SetPrefix(int at)
    {
        byte[] key = Keys[at];
        _prefixes[at] = PrefixOf(key, _shared);
        if (_nextPrefixes is not null) _nextPrefixes[at] = NextPrefixOf(key);
        _rests[at] = (byte)Math.Min(key.Length - _shared, byte.MaxValue);
    }

    private int BoundAmongEqualPrefixes(ReadOnlySpan<byte> key, ulong prefix, int low, bool afterEqual)
    {
        int high = low + 1;
        while (high < Count && _prefixes[high] == prefix) high++;
        while (low < high)
        {
            int middle = (low + high) >> 1;
            int order = Keys[middle].AsSpan().SequenceCompareTo(key);
            if (order < 0 || (afterEqual && order == 0)) low = middle + 1;
            else high = middle;
        }
        return low;
    }

    /// <summary>
    /// Counts the prefixes below the given one. A linear pass beats a binary search, in which each memory load waits
    /// for the previous one.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // Vectors are not precompiled, and very slow unoptimised.
    private int FirstPrefixNotBelow(ulong prefix)
    {
        ReadOnlySpan<ulong> prefixes = ((ReadOnlySpan<ulong>)_prefixes)[..Count];
        int below = 0;
        int at = 0;
        if (Vector.IsHardwareAccelerated)
        {
            var limit = new Vector<ulong>(prefix);
            Vector<ulong> counts = Vector<ulong>.Zero;
            for (; at <= prefixes.Length - Vector<ulong>.Count; at += Vector<ulong>.Count)
                counts -= Vector.LessThan(new Vector<ulong>(prefixes[at..]), limit);
            below = (int)Vector.Sum(counts);
        }
        for (; at < prefixes.Length; at++) below += AsInteger(prefixes[at] < prefix);
        return below;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    protected static void OpenGap<T>(Span<T> items, int at, int count)
    {
        if (at < count) items[at..count].CopyTo(items[(at + 1)..]);
    }

    /// <summary>Removes an item and clears the place that becomes free.</summary>
    protected static void CloseGap<T>(Span<T> items, int at, int count)
    {
        items[(at + 1)..count].CopyTo(items[at..]);
        items[count - 1] = default!;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int AsInteger(bool value) => Unsafe.BitCast<bool, byte>(value);

    /// <summary>The eight bytes from an offset on, big-endian, padded with zeros: equal prefixes do not mean equal
    /// keys.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong PrefixOf(ReadOnlySpan<byte> key, int offset) => key.Length - offset >= sizeof(ulong)
        ? BinaryPrimitives.ReadUInt64BigEndian(key[offset..])
        : ShortPrefixOf(key, offset);

    private static ulong ShortPrefixOf(ReadOnlySpan<byte> key, int offset)
    {
        int length = key.Length - offset;
        if (length == 0) return 0;
        if (key.Length >= sizeof(ulong))
            return BinaryPrimitives.ReadUInt64BigEndian(key[^sizeof(ulong)..]) << (8 * (sizeof(ulong) - length));
        ulong prefix = 0;
        for (int i = 0; i < length; i++) prefix |= (ulong)key[offset + i] << (56 - (8 * i));
        return prefix;
    }

    [InlineArray(Capacity)]
    private struct PrefixArray
    {
        private ulong _item;
    }

    [InlineArray(Capacity)]
    private struct KeyArray
    {
        private byte[] _item;
    }

    [InlineArray(Capacity)]
    private struct RestArray
    {
        private byte _item;
    }

    [InlineArray(HeadBytes)]
    private struct HeadArray
    {
        private byte _item;
    }
}
