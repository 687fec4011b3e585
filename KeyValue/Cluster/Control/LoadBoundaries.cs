using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Remembers which boundaries were made for load, because only those are merged away unasked. A row names a group and
/// a key, and counts only while that group begins at that key. So a lost order, or a controller that does not know
/// these rows, can never make a person's split pass for one of them.
/// </summary>
internal sealed class LoadBoundaries(SortedDictionary<GroupId, byte[]> starts, List<WriteOperation> unwritten)
{
    // A group that is unknown after so many later splits was never created.
    private const int MostLaterSplits = 256;

    public bool Has(GroupDescriptor group) =>
        starts.TryGetValue(group.Group, out byte[]? start) && start.AsSpan().SequenceEqual(group.Start);

    public void Add(GroupId group, byte[] start)
    {
        starts[group] = start;
        unwritten.Add(MetaRows.PutLoadBoundary(group, start));
    }

    public void Remove(GroupId group)
    {
        if (starts.Remove(group)) unwritten.Add(MetaRows.DeleteLoadBoundary(group));
    }

    /// <summary>A target that has taken over its left neighbour also takes over that group's boundary.</summary>
    public void NoteMerge(GroupId source, GroupDescriptor target)
    {
        if (Has(target with { Group = source })) Add(target.Group, target.Start);
        else if (!Has(target)) Remove(target.Group);
        Remove(source);
    }

    public void RemoveUnused(uint nextGroup, Predicate<GroupId> exists)
    {
        foreach (GroupId group in starts.Keys.ToArray())
            if (nextGroup - group.Value > MostLaterSplits && !exists(group)) Remove(group);
    }
}
