using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The groups that the controller knows, and how their ranges fit together. Not thread-safe.</summary>
internal sealed class GroupTable
{
    private const double BurstSeconds = 10;

    private readonly SortedDictionary<GroupId, GroupEntry> _entries = [];

    // Null after a group's range has changed, or a group has come or gone.
    private KeyLayout? _layout;

    private TimeSpan? _loadsAt;
    private double _busySeconds;

    /// <summary>Whether the cluster is busy, and has been for longer than a burst.</summary>
    public bool HasLastingLoad { get; private set; }

    public required Boundaries Boundaries { get; init; }

    /// <summary>Sorted by id.</summary>
    public IReadOnlyDictionary<GroupId, GroupEntry> Entries => _entries;

    public KeyLayout Layout => _layout ??= KeyLayout.Of(_entries.Values.Select(entry => entry.Descriptor));

    /// <summary>Adds an entry, or changes its descriptor.</summary>
    public void Set(GroupEntry entry, GroupDescriptor descriptor)
    {
        if (!HasRangeOf(descriptor)) _layout = null;
        if (entry.Descriptor.RangeVersion != descriptor.RangeVersion)
        {
            entry.Load.Restart();
            entry.SplitOrderedAt = null;
        }
        entry.Descriptor = descriptor;
        _entries[descriptor.Group] = entry;
    }

    /// <summary>Adds the time since the last call to the history of the loads.</summary>
    public void AdvanceLoads(TimeSpan now, Predicate<GroupEntry> isLost)
    {
        TimeSpan passed = now - (_loadsAt ?? now);
        _loadsAt = now;
        foreach (GroupEntry entry in _entries.Values) entry.Load.Advance(passed, isLost(entry));
        bool isBusy = _entries.Values.Sum(entry => entry.Load.Latest.Total) >= PassLoads.Busy;
        _busySeconds = Math.Clamp(_busySeconds + (passed.TotalSeconds * (isBusy ? 1 : -0.5)), 0, 2 * BurstSeconds);
        HasLastingLoad = isBusy && _busySeconds >= BurstSeconds;
    }

    public void Remove(GroupId group)
    {
        _entries.Remove(group);
        _layout = null;
    }

    /// <summary>Whether another group has a newer range that overlaps this one.</summary>
    public bool IsOverruled(GroupDescriptor told)
    {
        // This spares nearly all reports a comparison with every other group.
        if (told.Group == GroupId.Meta || (HasRangeOf(told) && !Layout.HasOverlap)) return false;
        return _entries.Values.Any(other => other.Descriptor.Group != told.Group
            && other.Descriptor.Group != GroupId.Meta && other.Descriptor.RangeVersion > told.RangeVersion
            && other.Descriptor.Overlaps(told.Start, told.End));
    }

    private bool HasRangeOf(GroupDescriptor group) => _entries.GetValueOrDefault(group.Group)?.Descriptor is { } known
        && known.Start.AsSpan().SequenceEqual(group.Start) && known.End.AsSpan().SequenceEqual(group.End);
}
