using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Why a group begins at a key.</summary>
/// <param name="Start">Empty until the new group reports, if its parent's leader has chosen the key.</param>
internal sealed record Boundary(SplitCause Cause, byte[] Start);

/// <summary>
/// Remembers which boundaries the controller has made, because only those are merged away unasked. A row names a group
/// and a key, and counts only while that group begins at that key. So a lost order, or a controller that does not know
/// these rows, can never make a person's split pass for one of them.
/// </summary>
internal sealed class Boundaries(SortedDictionary<GroupId, Boundary> known, List<WriteOperation> unwritten)
{
    // A group that is unknown after so many later splits was never created.
    private const int MaxLaterSplits = 256;

    public SplitCause CauseOf(GroupDescriptor group) =>
        known.GetValueOrDefault(group.Group) is { Start.Length: > 0 } boundary && boundary.Start.AsSpan().SequenceEqual(group.Start)
            ? boundary.Cause
            : SplitCause.Person;

    public void Add(GroupId group, Boundary boundary)
    {
        if (known.GetValueOrDefault(group)?.Cause != boundary.Cause) Remove(group);
        known[group] = boundary;
        unwritten.Add(MetaRows.Put(group, boundary));
    }

    public void Remove(GroupId group)
    {
        if (known.Remove(group, out Boundary? boundary)) unwritten.Add(MetaRows.Delete(group, boundary));
    }

    /// <summary>Call it for a group's first report. Until then no merge can have changed its first key.</summary>
    public void NoteNew(GroupDescriptor group)
    {
        if (known.GetValueOrDefault(group.Group) is { Start: [] } boundary) Add(group.Group, boundary with { Start = group.Start });
    }

    /// <summary>A target that has taken over its left neighbour also takes over that group's boundary.</summary>
    public void NoteMerge(GroupId source, GroupDescriptor target)
    {
        if (CauseOf(target with { Group = source }) != SplitCause.Person) Add(target.Group, known[source]);
        else if (CauseOf(target) == SplitCause.Person) Remove(target.Group);
        Remove(source);
    }

    public void RemoveUnused(uint nextGroup, Predicate<GroupId> exists)
    {
        foreach (GroupId group in known.Keys.ToArray())
            if (nextGroup - group.Value > MaxLaterSplits && !exists(group)) Remove(group);
    }
}
