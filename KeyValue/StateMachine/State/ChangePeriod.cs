namespace Orleans.Raft.KeyValue;

/// <summary>
/// The keys that a group changed between two moments. It no longer changes once the next period has begun, so images
/// and split-off groups share it.
/// </summary>
/// <param name="image">The image that was pinned when the period began; null if it began with a split.</param>
/// <param name="startMilliseconds">The group's time then.</param>
internal sealed class ChangePeriod(ulong? image, long startMilliseconds)
{
    /// <summary>The memory that a key takes beside its bytes.</summary>
    private const int OverheadBytes = 64;

    private readonly HashSet<ReadOnlyMemory<byte>>?[] _keys = new HashSet<ReadOnlyMemory<byte>>?[IRows.Families];
    private readonly List<KeyRange> _ranges = [];

    public ulong? Image => image;

    public long StartMilliseconds => startMilliseconds;

    /// <summary>How many keys and ranges there are.</summary>
    public int Count { get; private set; }

    public long MemoryBytes { get; private set; }

    /// <summary>The ranges in which any row may have changed.</summary>
    public IReadOnlyList<KeyRange> Ranges => _ranges;

    public IEnumerable<ChangedKey> Keys => _keys.SelectMany(
        (keys, family) => (keys ?? []).Select(key => new ChangedKey(key, (ColumnFamily)family)));

    public void Add(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        HashSet<ReadOnlyMemory<byte>> keys = _keys[(int)family] ??= new(BytesComparer.Instance);
        if (keys.GetAlternateLookup<ReadOnlySpan<byte>>().Add(key)) Grow(key.Length);
    }

    public void Add(KeyRange range)
    {
        _ranges.Add(range);
        Grow(range.Start.Length + range.End.Length);
    }

    private void Grow(int bytes) => (Count, MemoryBytes) = (Count + 1, MemoryBytes + OverheadBytes + bytes);
}

/// <summary>Names a row.</summary>
internal readonly record struct ChangedKey(ReadOnlyMemory<byte> Key, ColumnFamily Family)
{
    /// <summary>The order of a backup: by key, and then by family.</summary>
    public static readonly Comparer<ChangedKey> Order = Comparer<ChangedKey>.Create(static (one, other) =>
        one.Key.Span.SequenceCompareTo(other.Key.Span) is var order and not 0
            ? order
            : (int)one.Family - (int)other.Family);
}
