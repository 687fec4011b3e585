using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The cluster map with only those changes that the controller has durably written. Nodes are sent only this view, so
/// they never learn something that a later controller would not know. Not thread-safe.
/// </summary>
internal sealed class DurableMap
{
    // Each item has the revision in which it last changed.
    private readonly SortedDictionary<NodeName, (NodeRow Row, ulong Revision)> _nodes = [];
    private readonly SortedDictionary<GroupId, (GroupDescriptor Group, ulong Revision)> _groups = [];
    private readonly SortedDictionary<GroupId, (GroupId Into, ulong Revision)> _merged = [];

    // Changes that are not durable yet, oldest first.
    private readonly List<(ulong Revision, NodeRow? Node, GroupDescriptor? Group, MergedGroup? Merged)> _staged = [];

    public DurableMap(MetaState state, ulong revision)
    {
        // A new cluster has no durable rows yet.
        Revision = state.Nodes.Count == 0 ? 0 : revision;
        Level = state.Level;
        foreach (NodeRow row in state.Nodes.Values) _nodes[row.Name] = (row, revision);
        foreach (GroupDescriptor group in state.Groups.Values) _groups[group.Group] = (group, revision);
        foreach ((GroupId group, GroupId into) in state.Merged)
        {
            _merged[group] = (into, revision);
            _groups.Remove(group);
        }
    }

    /// <summary>All changes up to this revision are durable.</summary>
    public ulong Revision { get; private set; }

    /// <summary>The cluster's <see cref="FeatureLevel"/>, as far as it is durable.</summary>
    public int Level { get; set; }

    public bool IsMerged(GroupId group) => _merged.ContainsKey(group);

    public void Stage(ulong revision, NodeRow node) => _staged.Add((revision, node, null, null));

    public void Stage(ulong revision, GroupDescriptor group) => _staged.Add((revision, null, group, null));

    public void Stage(ulong revision, MergedGroup merged) => _staged.Add((revision, null, null, merged));

    /// <summary>Applies the staged changes up to a revision, which have become durable.</summary>
    public void Advance(ulong revision)
    {
        foreach ((ulong at, NodeRow? node, GroupDescriptor? group, MergedGroup? merged) in _staged)
        {
            if (at > revision) break;
            if (node is not null) _nodes[node.Name] = (node, at);
            if (group is not null) _groups[group.Group] = (group, at);
            if (merged is not { } gone) continue;
            _groups.Remove(gone.Group);
            _merged[gone.Group] = (gone.Into, at);
        }
        _staged.RemoveAll(change => change.Revision <= revision);
        Revision = Math.Max(Revision, revision);
    }

    /// <summary>The nodes whose rows have durably changed since a revision.</summary>
    public IReadOnlyList<NodeRow> NodesSince(ulong revision) =>
        [.. _nodes.Values.Where(node => node.Revision > revision).Select(node => node.Row)];

    /// <summary>The groups whose descriptors have durably changed since a revision.</summary>
    public IReadOnlyList<GroupDescriptor> GroupsSince(ulong revision) =>
        [.. _groups.Values.Where(group => group.Revision > revision).Select(group => group.Group)];

    /// <summary>The groups that were durably merged away after a revision.</summary>
    public IReadOnlyList<MergedGroup> MergedSince(ulong revision) =>
    [
        .. _merged.Where(merged => merged.Value.Revision > revision)
            .Select(merged => new MergedGroup(merged.Key, merged.Value.Into)),
    ];
}
