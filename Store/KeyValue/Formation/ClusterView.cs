using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A node's report on itself and its replicas. <paramref name="Status"/> is null if it did not answer.
/// </summary>
internal sealed record NodeView(NodeName Name, NodeStatus? Status = null, IReadOnlyList<ReplicaView>? Replicas = null)
{
    /// <summary>
    /// Whether the node reaches no other, although it answers the caller. Its idle replicas may not have noticed that.
    /// </summary>
    public bool IsIsolated { get; init; }
}

/// <summary>A replica's status, with its view of the group's range and leader.</summary>
internal sealed record ReplicaView(ReplicaStatus Status, GroupDescriptor Descriptor, NodeName? Leader);

/// <summary>Combines the nodes' reports into the status of the cluster.</summary>
internal static class ClusterView
{
    /// <summary>
    /// The cluster as its nodes see it. If a group has several leaders, the one with the highest term counts. It
    /// counts only while a majority of the voters has answered and can follow it, because otherwise it cannot serve.
    /// </summary>
    /// <param name="lastKnown">
    /// The groups that the caller knows of. They stand in for those whose nodes are down.
    /// </param>
    public static ClusterStatus Merge(
        FormationRecord formation, IReadOnlyList<NodeView> views, RangeMap? lastKnown = null)
    {
        var groups = new List<GroupStatus>();
        var replicas = new List<ReplicaStatus>();
        List<GroupReplicas> members = MetaMembers(formation, views) is { } meta ? [meta] : [];
        ILookup<GroupId, ReplicaView> byGroup = views.SelectMany(v => v.Replicas ?? [])
            .Where(replica => replica.Status.Group != GroupId.Meta)
            .ToLookup(r => r.Status.Group);
        HashSet<NodeName> up = [.. views.Where(v => v.Replicas is [_, ..]).Select(v => v.Name)];
        HashSet<NodeName> isolated = [.. views.Where(v => v.IsIsolated).Select(v => v.Name)];
        IEnumerable<GroupDescriptor> unheard =
            (lastKnown?.Groups ?? []).Where(group => !group.Replicas.Any(place => up.Contains(place.Node)));
        foreach (GroupDescriptor descriptor in NewestDescriptors(formation, byGroup, unheard))
        {
            ReplicaView[] known = [.. byGroup[descriptor.Group]];
            ReplicaStatus? leader =
                known.Select(r => r.Status).Where(s => s.Phase == ReplicaPhase.Leader).MaxBy(s => s.Term);
            if (leader is not null && !IsFollowed(leader, known, descriptor, isolated)) leader = null;
            Term term = leader?.Term ?? known.Select(r => r.Status.Term).DefaultIfEmpty().Max();
            LogIndex commit = known.Select(r => r.Status.Commit).DefaultIfEmpty().Max();
            groups.Add(new GroupStatus(descriptor.Group, descriptor.Start, descriptor.End, leader?.Node, term, commit));
            replicas.AddRange(known.Select(r => r.Status).OrderBy(r => r.Node));
            members.Add(new GroupReplicas(descriptor, [.. known.Select(r => r.Status)]));
        }
        NodeStatus[] nodes = [.. views.Select(v => (v.Status ?? new NodeStatus(v.Name, IsUp: false, 0, 0, 0)) with
        {
            Store = formation.TryGetStore(v.Name, out StoreId store) ? store : null,
        })];
        return new ClusterStatus(groups, replicas, CenterClocks(nodes)) { Members = members };
    }

    private static GroupReplicas? MetaMembers(FormationRecord formation, IReadOnlyList<NodeView> views)
    {
        ReplicaView[] known = [.. views.SelectMany(v => v.Replicas ?? []).Where(r => r.Status.Group == GroupId.Meta)];
        GroupDescriptor? newest = known.Select(r => r.Descriptor).Append(formation.Meta)
            .Where(told => told?.Replicas.Count > 0).MaxBy(told => told!.ConfigVersion);
        return newest is null ? null : new GroupReplicas(newest, [.. known.Select(r => r.Status)]);
    }

    /// <summary>
    /// The newest descriptor of each group, sorted by id, or the initial one if no replica reports. A group that only
    /// new, empty replicas know of is left out.
    /// </summary>
    private static SortedDictionary<GroupId, GroupDescriptor>.ValueCollection NewestDescriptors(
        FormationRecord formation, ILookup<GroupId, ReplicaView> replicas, IEnumerable<GroupDescriptor> unheard)
    {
        var newest = new SortedDictionary<GroupId, GroupDescriptor>();
        foreach (GroupDescriptor formed in formation.Groups) newest[formed.Group] = formed;
        foreach (GroupDescriptor told in replicas.SelectMany(of => of).Select(r => r.Descriptor).Concat(unheard))
        {
            if (told.Replicas.Count == 0) continue;
            if (!newest.TryGetValue(told.Group, out GroupDescriptor? known)
                || (told.RangeVersion, told.ConfigVersion).CompareTo((known.RangeVersion, known.ConfigVersion)) > 0)
                newest[told.Group] = told;
        }
        // Drop merged groups. They own no keys, even if the formation record or a leftover replica still names them.
        RangeMap owners = new(formation.Groups);
        foreach (GroupDescriptor group in newest.Values) owners = owners.With(group);
        foreach (GroupId group in newest.Keys.ToArray())
            if (owners.Find(group) is null) newest.Remove(group);
        return newest.Values;
    }

    /// <summary>
    /// Makes the clock offsets relative to their median, so that they do not depend on which node measured them.
    /// </summary>
    private static NodeStatus[] CenterClocks(NodeStatus[] nodes)
    {
        TimeSpan[] offsets = [.. nodes.Select(node => node.Health?.ClockOffset).OfType<TimeSpan>().Order()];
        return Array.ConvertAll(nodes, node => node.Health is { ClockOffset: { } offset } health
            ? node with { Health = health with { ClockOffset = offset - offsets[offsets.Length / 2] } } : node);
    }

    /// <summary>A replica that opens, has failed, campaigns or is in a later term does not help the leader.</summary>
    private static bool IsFollowed(
        ReplicaStatus leader, ReplicaView[] known, GroupDescriptor descriptor, HashSet<NodeName> isolated)
    {
        return descriptor.HasMajority(node => ReachesLeader(node) && known.Any(replica =>
            replica.Status is { Phase: ReplicaPhase.Leader or ReplicaPhase.Follower } status
            && status.Node == node && status.Term <= leader.Term));

        bool ReachesLeader(NodeName node) =>
            node == leader.Node || !(isolated.Contains(node) || isolated.Contains(leader.Node));
    }
}
