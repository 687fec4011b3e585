using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The keys that a group changed between two moments. It no longer changes once the next period has begun, so images
/// and split-off groups share it.
/// </summary>
/// <param name="image">The image that was pinned when the period began; null if it began with a split.</param>
/// <param name="startMilliseconds">The group's time then.</param>
/// <param name="startVersion">The group's last version then.</param>
internal sealed class ChangePeriod(ulong? image, long startMilliseconds, ulong startVersion)
{
    // The keys whose change no row's version shows: deletions, and writes that were prepared before the period.
    private KeySet _hidden = new();

    // The other keys; null if they were too many. They can then be found by their rows' versions.
    private KeySet? _written = new();
    private List<KeyRange> _ranges = [];
    private long _rangeBytes;

    public ulong? Image => image;

    public long StartMilliseconds => startMilliseconds;

    public ulong StartVersion => startVersion;

    /// <summary>If false, <see cref="Keys"/> lacks those whose rows have a version above <see cref="StartVersion"/>.</summary>
    public bool ListsAll => _written is not null;

    /// <summary>How many keys and ranges there are.</summary>
    public int Count => _hidden.Count + (_written?.Count ?? 0) + _ranges.Count;

    public long MemoryBytes => _hidden.MemoryBytes + (_written?.MemoryBytes ?? 0) + _rangeBytes;

    /// <summary>The ranges in which any row may have changed.</summary>
    public IReadOnlyList<KeyRange> Ranges => _ranges;

    public IEnumerable<ChangedKey> Keys => _hidden.All.Concat(_written?.All ?? []);

    public void Add(in RowChange change) =>
        (change.Value is not null && change.RowVersion > startVersion ? _written : _hidden)?.Add(change.Family, change.Key.Span);

    public void Add(KeyRange range)
    {
        _ranges.Add(range);
        _rangeBytes += KeySet.OverheadBytes + range.Start.Length + range.End.Length;
    }

    /// <summary>A period to take this one's place, without the keys that the rows' versions show.</summary>
    public ChangePeriod Shrink() => new(image, startMilliseconds, startVersion)
    {
        _hidden = _hidden,
        _written = null,
        _ranges = _ranges,
        _rangeBytes = _rangeBytes,
    };

    /// <summary>One period for this one and the next, both of which have ended.</summary>
    public ChangePeriod Join(ChangePeriod next) => new(image, startMilliseconds, startVersion)
    {
        _hidden = _hidden.Unite(next._hidden),
        _written = next._written is null ? null : _written?.Unite(next._written),
        _ranges = [.. _ranges, .. next._ranges],
        _rangeBytes = _rangeBytes + next._rangeBytes,
    };

    private sealed class KeySet
    {
        /// <summary>The memory that a key takes beside its bytes.</summary>
        public const int OverheadBytes = 64;

        private readonly HashSet<ReadOnlyMemory<byte>>?[] _keys = new HashSet<ReadOnlyMemory<byte>>?[IRows.Families];

        public int Count { get; private set; }

        public long MemoryBytes { get; private set; }

        public IEnumerable<ChangedKey> All => _keys.SelectMany(
            (keys, family) => (keys ?? []).Select(key => new ChangedKey(key, (ColumnFamily)family)));

        public void Add(ColumnFamily family, ReadOnlySpan<byte> key)
        {
            HashSet<ReadOnlyMemory<byte>> keys = _keys[(int)family] ??= new(BytesComparer.Instance);
            if (keys.GetAlternateLookup<ReadOnlySpan<byte>>().Add(key))
                (Count, MemoryBytes) = (Count + 1, MemoryBytes + OverheadBytes + key.Length);
        }

        public KeySet Unite(KeySet other)
        {
            var both = new KeySet();
            foreach (ChangedKey key in All.Concat(other.All)) both.Add(key.Family, key.Key.Span);
            return both;
        }
    }
}

