namespace Orleans.Raft.KeyValue;

/// <summary>
/// A sample of recently requested keys, used to find out which part of a group's range carries the load.
/// </summary>
internal sealed class KeySample
{
    private const int Kept = 128;
    private const int Every = 16;

    // A smaller sample says too little about the load.
    private const int Least = 32;

    private readonly byte[][] _keys = new byte[Kept][];
    private int _seen;
    private int _count;
    private int _next;

    /// <summary>
    /// Whether the next request's key should be sampled. The caller need not parse the key otherwise.
    /// </summary>
    public bool Wants() => ++_seen % Every == 0;

    public void Add(ReadOnlySpan<byte> key)
    {
        _keys[_next] = key.ToArray();
        _next = (_next + 1) % Kept;
        _count = Math.Min(_count + 1, Kept);
    }

    public void Clear() => _count = _next = 0;

    /// <summary>
    /// The median key of the sample; null if no key divides it, as when all requests use the same key.
    /// </summary>
    public ReadOnlyMemory<byte>? Middle(Predicate<byte[]> mayBe)
    {
        if (_count < Least) return null;
        byte[][] sorted = _keys[.._count];
        Array.Sort(sorted, static (a, b) => a.AsSpan().SequenceCompareTo(b));
        byte[]? middle = null;
        int best = int.MaxValue;
        for (int below = 1; below < sorted.Length; below++)
        {
            int distance = Math.Abs(below - (sorted.Length / 2));
            bool isBoundary = !sorted[below].AsSpan().SequenceEqual(sorted[below - 1]);
            if (!isBoundary || distance >= best || !mayBe(sorted[below])) continue;
            best = distance;
            middle = sorted[below];
        }
        return middle is null ? default(ReadOnlyMemory<byte>?) : new ReadOnlyMemory<byte>(middle);
    }
}
