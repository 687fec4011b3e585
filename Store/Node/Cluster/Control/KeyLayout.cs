using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>How the ranges of some groups fit together. They tile the keys unless a split or merge is half known.
/// </summary>
internal readonly record struct KeyLayout(bool HasGap, bool HasOverlap)
{
    public static KeyLayout Of(IEnumerable<GroupDescriptor> groups)
    {
        bool hasGap = false, hasOverlap = false;
        // Null once the ranges so far reach beyond all keys.
        byte[]? end = [];
        foreach (GroupDescriptor group in groups.Where(group => group.Group != GroupId.Meta)
            .OrderBy(group => group.Start, Comparer<byte[]>.Create((a, b) => a.AsSpan().SequenceCompareTo(b))))
        {
            int order = end is null ? -1 : group.Start.AsSpan().SequenceCompareTo(end);
            hasGap |= order > 0;
            hasOverlap |= order < 0;
            if (group.End.Length == 0) end = null;
            else if (end is not null && group.End.AsSpan().SequenceCompareTo(end) > 0) end = group.End;
        }
        return new KeyLayout(hasGap || end is not null, hasOverlap);
    }
}
