using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Which group owns which keys, as far as is known. A group can appear more than once, if newer descriptors have cut
/// its outdated range into pieces. Invariant: ranges are in order, do not overlap and leave no gap.
/// </summary>
internal sealed class RangeMap
{
    private readonly GroupDescriptor[] _groups;
    private Dictionary<GroupId, GroupDescriptor>? _newest;

    public RangeMap(IReadOnlyList<GroupDescriptor> groups)
    {
        _groups = [.. groups];
        Array.Sort(_groups, (a, b) => a.Start.AsSpan().SequenceCompareTo(b.Start));
        Invariant.Require(_groups.Length > 0 && _groups[0].Start.Length == 0 && _groups[^1].End.Length == 0,
            "the groups' ranges do not cover all keys");
        for (int i = 1; i < _groups.Length; i++)
            Invariant.Require(_groups[i].Start.AsSpan().SequenceEqual(_groups[i - 1].End),
                $"the key ranges of {_groups[i - 1].Group} and {_groups[i].Group} overlap or leave a gap");
    }

    /// <param name="ordered">Meets the invariant, and never changes.</param>
    private RangeMap(GroupDescriptor[] ordered, int level) => (_groups, Level) = (ordered, level);

    /// <summary>In key order.</summary>
    public IReadOnlyList<GroupDescriptor> Groups => _groups;

    /// <summary>The cluster's <see cref="FeatureLevel"/>, or -1 while it is unknown. It never falls.</summary>
    public int Level { get; init; } = -1;

    /// <summary>Returns this map with the given level, unless its level is already as high.</summary>
    internal RangeMap WithLevel(int level) => level > Level ? new RangeMap(_groups, level) : this;

    /// <summary>The group that owns a key.</summary>
    public GroupDescriptor Find(ReadOnlySpan<byte> key) => _groups[IndexOf(key)];

    /// <summary>The group that owns the keys just before <paramref name="end"/>; an empty end means the last
    /// group.</summary>
    public GroupDescriptor FindBefore(ReadOnlySpan<byte> end) => _groups[IndexBefore(end)];

    /// <summary>How many groups own keys of a range.</summary>
    internal int CountOverlapping(KeyRange range) => IndexBefore(range.End.Span) - IndexOf(range.Start.Span) + 1;

    /// <summary>
    /// Returns the group that owns a write's first key and, if the write spans groups, one of the other groups.
    /// </summary>
    /// <param name="operation">A well-formed <see cref="Operation"/> that has a key.</param>
    internal (GroupDescriptor Owner, GroupDescriptor? Other) OwnersOf(ReadOnlySpan<byte> operation, StoreLimits limits)
    {
        ParsedOperation parsed = ParsedOperation.Parse(operation, limits, out _);
        var keys = new OperationKeys(in parsed);
        keys.MoveNext();
        GroupDescriptor owner = Find(keys.Key);
        do
        {
            if (keys.IsWithin(owner)) continue;
            if (Find(keys.Key) is var other && other.Group != owner.Group) return (owner, other);
            if (keys.IsRange && FindBefore(keys.End) is var last && last.Group != owner.Group) return (owner, last);
        }
        while (keys.MoveNext());
        return (owner, null);
    }

    /// <summary>Divides a range among the groups that own its keys.</summary>
    internal IEnumerable<(GroupDescriptor Owner, KeyRange Range)> Divide(KeyRange range)
    {
        GroupDescriptor owner = Find(range.Start.Span);
        while (!owner.ContainsRange(range.Start.Span, range.End.Span))
        {
            yield return (owner, range with { End = owner.End });
            range = range with { Start = owner.End };
            owner = Find(range.Start.Span);
        }
        yield return (owner, range);
    }

    /// <summary>The newest known descriptor of a group; null if the group is unknown.</summary>
    public GroupDescriptor? Find(GroupId id) =>
        LazyInitializer.EnsureInitialized(ref _newest, FindNewest).GetValueOrDefault(id);

    /// <summary>
    /// Returns this map with the descriptor applied to all keys for which it is newer, or the same instance if nothing
    /// changes. The rest of an older descriptor's range stays in the map as a guess, with its older versions, so that
    /// every key always maps to a group.
    /// </summary>
    public RangeMap With(GroupDescriptor descriptor)
    {
        bool isEmpty = descriptor.End.Length > 0 && descriptor.Start.AsSpan().SequenceCompareTo(descriptor.End) >= 0;
        return isEmpty ? this : With([descriptor]);
    }

    /// <summary>This map updated with the newer parts of another.</summary>
    public RangeMap With(RangeMap other) =>
        ReferenceEquals(this, other) ? this : With(other._groups).WithLevel(other.Level);

    /// <param name="news">Descriptors in key order. They must not overlap, but may leave gaps.</param>
    private RangeMap With(GroupDescriptor[] news)
    {
        // Only the ranges that the news touch are visited, and their neighbours, which a new slice may extend.
        int first = Math.Max(0, IndexOf(news[0].Start) - 1);
        int last = Math.Min(_groups.Length - 1, IndexBefore(news[^1].End) + 1);
        var slices = new List<GroupDescriptor>(last - first + 3);
        bool changed = false;
        int here = first, there = 0;
        for (byte[] at = _groups[first].Start; here <= last;)
        {
            GroupDescriptor known = _groups[here];
            GroupDescriptor? told = there < news.Length ? news[there] : null;
            byte[] end = known.End;
            if (told is not null && told.Start.AsSpan().SequenceCompareTo(at) > 0)
            {
                end = Least(end, told.Start);
                told = null;
            }
            else if (told is not null)
            {
                end = Least(end, told.End);
            }
            bool isNews = told is not null && IsNewer(told, known);
            changed |= isNews;
            AddSlice(slices, isNews ? told! : known, at, end);
            if (known.End.AsSpan().SequenceEqual(end)) here++;
            if (told is not null && told.End.AsSpan().SequenceEqual(end)) there++;
            at = end;
        }
        if (!changed) return this;
        return new RangeMap([.. _groups.AsSpan(..first), .. slices, .. _groups.AsSpan(last + 1)], Level);
    }

    private int IndexOf(ReadOnlySpan<byte> key)
    {
        int low = 0, high = _groups.Length - 1;
        while (low < high)
        {
            int middle = (low + high + 1) / 2;
            if (_groups[middle].Start.AsSpan().SequenceCompareTo(key) <= 0) low = middle;
            else high = middle - 1;
        }
        return low;
    }

    private int IndexBefore(ReadOnlySpan<byte> end)
    {
        if (end.IsEmpty) return _groups.Length - 1;
        int index = IndexOf(end);
        return _groups[index].Start.AsSpan().SequenceEqual(end) ? index - 1 : index;
    }

    private Dictionary<GroupId, GroupDescriptor> FindNewest()
    {
        var newest = new Dictionary<GroupId, GroupDescriptor>(_groups.Length);
        foreach (GroupDescriptor slice in _groups)
            if (!newest.TryGetValue(slice.Group, out GroupDescriptor? found) || IsNewer(slice, found))
                newest[slice.Group] = slice;
        return newest;
    }

    /// <summary>
    /// Adds a part of a descriptor's range, extending the previous slice if it comes from the same descriptor.
    /// </summary>
    private static void AddSlice(List<GroupDescriptor> slices, GroupDescriptor of, byte[] start, byte[] end)
    {
        if (slices.Count > 0 && slices[^1] is var last && last.Group == of.Group
            && last.RangeVersion == of.RangeVersion && last.ConfigVersion == of.ConfigVersion)
            slices[^1] = last with { End = end };
        else slices.Add(of.Start.AsSpan().SequenceEqual(start) && of.End.AsSpan().SequenceEqual(end)
            ? of
            : of with { Start = start, End = end });
    }

    /// <summary>
    /// Range versions can be compared across groups, because each new owner of a key has a higher range version than
    /// the previous owner.
    /// </summary>
    private static bool IsNewer(GroupDescriptor descriptor, GroupDescriptor than) =>
        descriptor.RangeVersion > than.RangeVersion || (descriptor.RangeVersion == than.RangeVersion
            && descriptor.Group == than.Group && descriptor.ConfigVersion > than.ConfigVersion);

    /// <summary>The lower of two range ends. An empty end means unbounded.</summary>
    private static byte[] Least(byte[] end, byte[] other) =>
        end.Length == 0 || (other.Length > 0 && other.AsSpan().SequenceCompareTo(end) < 0) ? other : end;
}
