namespace Orleans.Raft.KeyValue;

/// <summary>
/// Divides a new value into pieces: some added bytes, and then a run that the old value has too. It looks for each run
/// near the last one, so its time is linear, and it may miss bytes that have moved far.
/// </summary>
/// <param name="start">Where the new value is expected to begin in the old one.</param>
internal ref struct CommonRuns(ReadOnlySpan<byte> old, int start, ReadOnlySpan<byte> value)
{
    private const int LeastRunBytes = 16;
    private const int LeastReachBytes = 512;

    /// <summary>A shorter run may only be the names of members, in another item of a list.</summary>
    private const int SureRunBytes = 160;

    private readonly ReadOnlySpan<byte> _old = old;
    private ReadOnlySpan<byte> _rest = value;
    private long _searchableBytes = (2L * value.Length) + (16 * LeastReachBytes);
    private int _addedSinceSure;

    public ReadOnlySpan<byte> Added { get; private set; }

    /// <summary>Where the run begins in the old value.</summary>
    public int Offset { get; private set; } = start;

    /// <summary>The last piece may have a run of no bytes.</summary>
    public int Length { get; private set; }

    public bool MoveNext()
    {
        if (_rest.IsEmpty) return false;
        (int added, int offset) = FindRun();
        int earlier = CommonSuffixLength(_old[..offset], _rest[..added]);
        Added = _rest[..(added - earlier)];
        Offset = offset - earlier;
        Length = earlier + _old[offset..].CommonPrefixLength(_rest[added..]);
        _addedSinceSure = Length >= SureRunBytes ? 0 : _addedSinceSure + Added.Length;
        _rest = _rest[(Added.Length + Length)..];
        return true;
    }

    private static int CommonSuffixLength(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        const int Block = 64;
        int length = 0, most = Math.Min(one.Length, other.Length);
        while (length + Block <= most && one[..^length].EndsWith(other[^(length + Block)..^length])) length += Block;
        while (length < most && one[^(length + 1)] == other[^(length + 1)]) length++;
        return length;
    }

    /// <summary>Finds places in the rest and in the old value that have the same bytes, or else the ends of both.</summary>
    private (int InRest, int InOld) FindRun()
    {
        int next = Offset + Length;
        for (int skip = 0; skip <= _rest.Length - LeastRunBytes && _searchableBytes > 0; skip = (2 * skip) + 4)
        {
            ReadOnlySpan<byte> wanted = _rest.Slice(skip, LeastRunBytes);
            if (skip < _old.Length - next && _old[(next + skip)..].StartsWith(wanted)) return (skip, next + skip);
            if (skip == 0) continue;
            int found = Search(wanted, next, LeastReachBytes + (4L * (skip + _addedSinceSure)));
            // After a long removal, the bytes are about as far from the end as they were.
            int fromEnd = _old.Length - _rest.Length + skip;
            if (found < 0 && fromEnd - skip - next > LeastReachBytes) found = Search(wanted, fromEnd, LeastReachBytes);
            if (found >= 0) return (skip, found);
        }
        return (_rest.Length, _old.Length);
    }

    private int Search(ReadOnlySpan<byte> wanted, int near, long reach)
    {
        int first = (int)Math.Max(0, near - reach), end = (int)Math.Min(_old.Length, near + reach);
        int ahead = _old[near..end].IndexOf(wanted);
        _searchableBytes -= ahead >= 0 ? ahead : end - first;
        if (ahead >= 0) return near + ahead;
        int behind = _old[first..Math.Min(end, near + LeastRunBytes)].LastIndexOf(wanted);
        return behind < 0 ? -1 : first + behind;
    }
}
