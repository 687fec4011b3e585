using System.Runtime.InteropServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The latest changes to a group's rows, kept for watchers. A watcher tracks its position as a version. A key's version
/// only increases, even when the key moves to another group, so the position stays valid in that group. One caller at a
/// time may add changes, while the <see cref="ChangeBudget"/> may forget the oldest ones from any thread.
/// </summary>
internal sealed class ChangeRing : IDisposable
{
    /// <summary>The heads of a change's two arrays, and its place in the list with the list's spare room.</summary>
    private const int OverheadBytes = 200;

    private const int MostReaches = 64;
    private const int MaxCommandCapacity = 64;

    private readonly ChangeBudget _budget;
    private readonly Lock _lock = new();
    private readonly List<RowChange> _command = [];

    // Sorted by version, then by key. A key occurs at most once per version.
    private readonly List<Kept> _changes = [];

    // The index of the oldest change that is still kept.
    private int _first;

    // How far back the ring reaches for each key range. Invariant: the ranges do not overlap, and cover all keys.
    private List<Reach> _reaches;
    private long _bytes;

    /// <param name="version">The version of the last write. Changes up to it are unknown.</param>
    public ChangeRing(long version, ChangeBudget budget)
    {
        (_reaches, _budget) = ([new Reach([], [], version)], budget);
        budget.Add(this);
    }

    /// <summary>Whether this group, or one that it was split from, is known to have had a watcher.</summary>
    public bool WasWatched { get; set; }

    /// <summary>The <see cref="ChangeBudget.NextNumber"/> of the oldest change; null if there is none.</summary>
    public long? OldestNumber
    {
        get
        {
            lock (_lock) return _first < _changes.Count ? _changes[_first].Number : null;
        }
    }

    /// <summary>Makes a ring for the group that begins with this range.</summary>
    public ChangeRing Copy(KeyRange range)
    {
        var copy = new ChangeRing(0, _budget) { WasWatched = WasWatched };
        lock (_lock)
        {
            lock (copy._lock)
            {
                copy._reaches = [.. _reaches];
                copy.Replace([.. _changes.Skip(_first).Where(kept => range.Contains(kept.Change.Key.Span))]);
            }
        }
        _budget.Trim();
        return copy;
    }

    /// <summary>Adds an entry's changes, and drops the oldest ones beyond <paramref name="mostBytes"/>.</summary>
    public void Add(IReadOnlyList<RowChange> changes, long mostBytes)
    {
        byte[]? shared = FindSharedEntry(changes);
        lock (_lock)
        {
            for (int i = 0; i < changes.Count; i++)
            {
                if (changes[i].Family == ColumnFamily.Default) _command.Add(changes[i]);
                if (i + 1 == changes.Count || changes[i + 1].Version != changes[i].Version) AddCommand(shared);
            }
            while (_bytes > mostBytes) ForgetOldest();
        }
        _budget.Trim();
    }

    /// <summary>
    /// Notes that the ring lacks the changes of a range up to a version: the range was taken over from another group,
    /// or too many of its rows were deleted at once.
    /// </summary>
    public void NoteUnknown(byte[] start, byte[] end, long version)
    {
        lock (_lock)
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
    }

    /// <summary>The newest changes of a range, for the group that takes it over.</summary>
    /// <returns>The changes, and the version after which none is missing.</returns>
    public (long After, IReadOnlyList<RowChange> Changes) FindNewest(KeyRange range, long mostBytes)
    {
        lock (_lock)
        {
            long after = ReachOf(range);
            for (int i = _changes.Count - 1; i >= _first && mostBytes >= 0; i--)
            {
                RowChange change = _changes[i].Change;
                if (range.Contains(change.Key.Span) && (mostBytes -= SizeOf(change)) < 0)
                    after = Math.Max(after, (long)change.Version);
            }
            return (after, Find(new WatchedRanges([range]), after, long.MaxValue, out _)!);
        }
    }

    /// <summary>Takes the result of <see cref="FindNewest"/>. It replaces what this ring has from an earlier time.</summary>
    /// <param name="keepsOld">A deliberate bug.</param>
    public void Adopt(KeyRange range, long after, IEnumerable<RowChange> changes, bool keepsOld = false)
    {
        lock (_lock)
        {
            Replace([.. _changes.Skip(_first).Where(kept => keepsOld || !range.Contains(kept.Change.Key.Span))
                .Concat(changes.Select(change => new Kept(change, _budget.NextNumber())))
                .OrderBy(kept => kept.Change.Version).ThenBy(kept => kept.Change.Key, KeyOrder.Instance)]);
            NoteUnknown(range.Start.ToArray(), range.End.ToArray(), after);
        }
        _budget.Trim();
    }

    /// <summary>
    /// Returns the changes in the given ranges after a version, oldest first; null if the ring does not have them all.
    /// Once the list reaches <paramref name="mostBytes"/>, it is cut off at the next version boundary.
    /// </summary>
    /// <param name="last">The version of the last change returned; null if no more changes follow.</param>
    public IReadOnlyList<RowChange>? Find(WatchedRanges ranges, long after, long mostBytes, out long? last)
    {
        List<RowChange>? found = null;
        last = null;
        lock (_lock)
        {
            if (after < ReachOf(ranges.Bounds)) return null;
            for (int i = FirstAfter(after); i < _changes.Count; i++)
            {
                RowChange change = _changes[i].Change;
                if (!ranges.Contains(change.Key.Span)) continue;
                if (mostBytes <= 0 && found![^1].Version != change.Version)
                {
                    last = (long)found[^1].Version;
                    break;
                }
                mostBytes -= SizeOf(change);
                (found ??= []).Add(change);
            }
        }
        return found ?? (IReadOnlyList<RowChange>)[];
    }

    /// <returns>The bytes that were freed; 0 if the ring is empty.</returns>
    public long ForgetOldest()
    {
        lock (_lock)
        {
            if (_first == _changes.Count) return 0;
            RowChange oldest = _changes[_first].Change;
            // This frees the key and value at once. The list is shortened later.
            _changes[_first++] = default;
            if (2 * _first > _changes.Count)
            {
                _changes.RemoveRange(0, _first);
                _first = 0;
                if (_changes.Capacity > 4 * _changes.Count) _changes.TrimExcess();
            }
            for (int i = 0; i < _reaches.Count; i++)
            {
                Reach reach = _reaches[i];
                if (new KeyRange(reach.Start, reach.End).Contains(oldest.Key.Span))
                    _reaches[i] = reach with { Version = Math.Max(reach.Version, (long)oldest.Version) };
            }
            Count(-SizeOf(oldest));
            return SizeOf(oldest);
        }
    }

    /// <summary>Forgets all changes. A copy that is made later knows that it lacks them.</summary>
    public void Dispose()
    {
        while (OldestNumber is not null) ForgetOldest();
        _budget.Remove(this);
    }

    /// <summary>The version after which the ring has all changes of a range.</summary>
    private long ReachOf(KeyRange range)
    {
        long version = 0;
        foreach (Reach reach in _reaches)
            if (Overlaps(reach, range.Start.Span, range.End.Span)) version = Math.Max(version, reach.Version);
        return version;
    }

    private void Replace(Kept[] changes)
    {
        _changes.Clear();
        _changes.AddRange(changes);
        _first = 0;
        Count(changes.Sum(kept => SizeOf(kept.Change)) - _bytes);
    }

    private void Count(long bytes)
    {
        _bytes += bytes;
        _budget.Count(bytes);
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
            if ((long)_changes[middle].Change.Version > version) high = middle;
            else low = middle + 1;
        }
        return low;
    }

    /// <summary>
    /// Adds the changes of one command. If it changed a key several times, only the last change is kept, since no
    /// reader can see the others.
    /// </summary>
    private void AddCommand(byte[]? shared)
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
            RowChange own = change with { Key = Own(change.Key, shared) };
            if (change.Value is { } value) own = own with { Value = Own(value, shared) };
            _changes.Add(new Kept(own, _budget.NextNumber()));
            Count(SizeOf(change));
        }
        _command.Clear();
        if (_command.Capacity > MaxCommandCapacity) _command.Capacity = 0;
    }

    /// <summary>The bytes of the changes' log entry, if these changes nearly fill them; otherwise null.</summary>
    private static byte[]? FindSharedEntry(IReadOnlyList<RowChange> changes)
    {
        byte[]? entry = null;
        long bytes = 0;
        for (int i = 0; i < changes.Count; i++)
        {
            if (changes[i] is not { Family: ColumnFamily.Default, Value: { } value }) continue;
            entry ??= ArrayOf(value);
            if (ArrayOf(value) == entry) bytes += value.Length;
        }
        return bytes >= 0.9 * entry?.Length ? entry : null;
    }

    /// <summary>A slice keeps its whole log entry in memory, which can be thousands of times as large.</summary>
    /// <param name="shared">An entry that is worth keeping; null if there is none.</param>
    private static ReadOnlyMemory<byte> Own(ReadOnlyMemory<byte> bytes, byte[]? shared) =>
        ArrayOf(bytes) is { } array && (array.Length == bytes.Length || array == shared) ? bytes : bytes.ToArray();

    private static byte[]? ArrayOf(ReadOnlyMemory<byte> bytes) =>
        MemoryMarshal.TryGetArray(bytes, out ArraySegment<byte> part) ? part.Array : null;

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

    private readonly record struct Kept(RowChange Change, long Number);

    private sealed class KeyOrder : IComparer<ReadOnlyMemory<byte>>
    {
        public static readonly KeyOrder Instance = new();

        public int Compare(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceCompareTo(y.Span);
    }
}
