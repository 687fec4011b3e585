namespace Orleans.Raft.KeyValue;

/// <summary>
/// The latest changes to a group's rows, kept for watchers. A watcher tracks its position as a version. A key's version
/// only increases, even when the key moves to another group, so the position stays valid in that group. Not
/// thread-safe.
/// </summary>
internal sealed class ChangeRing
{
    /// <summary>The bytes that a change takes in addition to its key and value.</summary>
    private const int OverheadBytes = 80;

    private const int MostReaches = 64;

    // Sorted by version, then by key. A key occurs at most once per version.
    private readonly List<RowChange> _changes = [];
    private readonly List<RowChange> _command = [];

    // The index of the oldest change that is still kept.
    private int _first;

    // How far back the ring reaches for each key range. Invariant: the ranges do not overlap, and cover all keys.
    private List<Reach> _reaches;
    private long _bytes;

    /// <param name="version">The version of the last write. Changes up to it are unknown.</param>
    public ChangeRing(long version) => _reaches = [new Reach([], [], version)];

    private ChangeRing(ChangeRing other)
    {
        _reaches = [.. other._reaches];
        _bytes = other._bytes;
        WasWatched = other.WasWatched;
        _changes.AddRange(other._changes.Skip(other._first));
    }

    /// <summary>Whether this group, or one that it was split from, is known to have had a watcher.</summary>
    public bool WasWatched { get; set; }

    public ChangeRing Copy() => new(this);

    /// <summary>Adds an entry's changes, and drops the oldest ones beyond <paramref name="mostBytes"/>.</summary>
    public void Add(IReadOnlyList<RowChange> changes, long mostBytes)
    {
        for (int i = 0; i < changes.Count; i++)
        {
            if (changes[i].Family == ColumnFamily.Default) _command.Add(changes[i]);
            if (i + 1 == changes.Count || changes[i + 1].Version != changes[i].Version) AddCommand();
        }
        while (_bytes > mostBytes) ForgetOldest();
    }

    /// <summary>
    /// Notes that the ring lacks the changes of a range up to a version: the range was taken over from another group,
    /// or too many of its rows were deleted at once.
    /// </summary>
    public void NoteUnknown(byte[] start, byte[] end, long version)
    {
        var reaches = new List<Reach>();
        foreach (Reach reach in _reaches)
        {
            if (Compare(reach.Start, start) < 0)
                reaches.Add(reach with { End = CompareEnds(reach.End, start) < 0 ? reach.End : start });
            if (end.Length > 0 && CompareEnds(reach.End, end) > 0)
                reaches.Add(reach with { Start = Compare(reach.Start, end) > 0 ? reach.Start : end });
        }
        reaches.Add(new Reach(start, end, version));
        _reaches = reaches;
        if (reaches.Count > MostReaches) JoinOldReaches();
    }

    /// <summary>The newest changes of a range, for the group that takes it over.</summary>
    /// <returns>The changes, and the version after which none is missing.</returns>
    public (long After, List<RowChange> Changes) FindNewest(KeyRange range, long mostBytes)
    {
        long after = _reaches.Where(reach => Overlaps(reach, range.Start.Span, range.End.Span)).Max(reach => reach.Version);
        for (int i = _changes.Count - 1; i >= _first && mostBytes >= 0; i--)
            if (range.Contains(_changes[i].Key.Span) && (mostBytes -= SizeOf(_changes[i])) < 0) after = Math.Max(after, (long)_changes[i].Version);
        return (after, Find(new WatchedRanges([range]), after, long.MaxValue, out _));
    }

    /// <summary>Takes the result of <see cref="FindNewest"/>. It replaces what this ring has from an earlier time.</summary>
    /// <param name="keepsOld">A deliberate bug.</param>
    public void Adopt(KeyRange range, long after, IEnumerable<RowChange> changes, bool keepsOld = false)
    {
        RowChange[] all = [.. _changes.Skip(_first).Where(change => keepsOld || !range.Contains(change.Key.Span)).Concat(changes)
            .OrderBy(change => change.Version).ThenBy(change => change.Key, KeyOrder.Instance)];
        _changes.Clear();
        _changes.AddRange(all);
        (_first, _bytes) = (0, all.Sum(change => SizeOf(change)));
        NoteUnknown(range.Start.ToArray(), range.End.ToArray(), after);
    }

    /// <summary>Whether the ring has all changes of a range after the given version.</summary>
    public bool ReachesBack(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, long version)
    {
        foreach (Reach reach in _reaches)
            if (Overlaps(reach, start, end) && version < reach.Version) return false;
        return true;
    }

    /// <summary>
    /// Returns the changes in the given ranges after a version, oldest first. Once the list reaches
    /// <paramref name="mostBytes"/>, it is cut off at the next version boundary.
    /// </summary>
    /// <param name="last">The version of the last change returned; null if no more changes follow.</param>
    public List<RowChange> Find(WatchedRanges ranges, long after, long mostBytes, out long? last)
    {
        var found = new List<RowChange>();
        last = null;
        for (int i = FirstAfter(after); i < _changes.Count; i++)
        {
            RowChange change = _changes[i];
            if (!ranges.Contains(change.Key.Span)) continue;
            if (mostBytes <= 0 && found[^1].Version != change.Version)
            {
                last = (long)found[^1].Version;
                break;
            }
            mostBytes -= SizeOf(change);
            found.Add(change);
        }
        return found;
    }

    /// <summary>Whether <see cref="Find"/> would find something.</summary>
    public bool HasAny(WatchedRanges ranges, long after)
    {
        for (int i = FirstAfter(after); i < _changes.Count; i++)
            if (ranges.Contains(_changes[i].Key.Span)) return true;
        return false;
    }

    /// <summary>Joins the neighbouring ranges that reach back furthest, so that few watchers must start again.</summary>
    private void JoinOldReaches()
    {
        _reaches.Sort(static (one, other) => Compare(one.Start, other.Start));
        while (_reaches.Count > MostReaches)
        {
            int at = Enumerable.Range(0, _reaches.Count - 1).MinBy(JoinedVersion);
            _reaches[at] = _reaches[at] with { End = _reaches[at + 1].End, Version = JoinedVersion(at) };
            _reaches.RemoveAt(at + 1);
        }

        long JoinedVersion(int first) => Math.Max(_reaches[first].Version, _reaches[first + 1].Version);
    }

    private int FirstAfter(long version)
    {
        int low = _first, high = _changes.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if ((long)_changes[middle].Version > version) high = middle;
            else low = middle + 1;
        }
        return low;
    }

    /// <summary>
    /// Adds the changes of one command. If it changed a key several times, only the last change is kept, since no
    /// reader can see the others.
    /// </summary>
    private void AddCommand()
    {
        if (_command.Count > 1)
        {
            RowChange[] sorted = [.. _command.OrderBy(change => change.Key, KeyOrder.Instance)];
            _command.Clear();
            for (int i = 0; i < sorted.Length; i++)
                if (i + 1 == sorted.Length || !sorted[i].Key.Span.SequenceEqual(sorted[i + 1].Key.Span)) _command.Add(sorted[i]);
        }
        foreach (RowChange change in _command)
        {
            _changes.Add(change);
            _bytes += SizeOf(change);
        }
        _command.Clear();
    }

    private void ForgetOldest()
    {
        RowChange oldest = _changes[_first];
        // This frees the key and value at once. The list is shortened later.
        _changes[_first++] = default;
        if (2 * _first > _changes.Count)
        {
            _changes.RemoveRange(0, _first);
            _first = 0;
        }
        _bytes -= SizeOf(oldest);
        for (int i = 0; i < _reaches.Count; i++)
        {
            Reach reach = _reaches[i];
            bool holds = Compare(reach.Start, oldest.Key.Span) <= 0
                && (reach.End.Length == 0 || Compare(oldest.Key.Span, reach.End) < 0);
            if (holds) _reaches[i] = reach with { Version = Math.Max(reach.Version, (long)oldest.Version) };
        }
    }

    private static bool Overlaps(Reach reach, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        (end.IsEmpty || Compare(reach.Start, end) < 0) && (reach.End.Length == 0 || Compare(start, reach.End) < 0);

    private static long SizeOf(in RowChange change) => OverheadBytes + change.Key.Length + (change.Value?.Length ?? 0);

    private static int Compare(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) => one.SequenceCompareTo(other);

    /// <summary>Compares two range ends. An empty end means unbounded.</summary>
    private static int CompareEnds(byte[] one, byte[] other) =>
        one.Length == 0 || other.Length == 0 ? other.Length.CompareTo(one.Length) : Compare(one, other);

    /// <param name="Version">
    /// Invariant: the ring holds every change in this range that is newer than this version.
    /// </param>
    private readonly record struct Reach(byte[] Start, byte[] End, long Version);

    private sealed class KeyOrder : IComparer<ReadOnlyMemory<byte>>
    {
        public static readonly KeyOrder Instance = new();

        public int Compare(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceCompareTo(y.Span);
    }
}
