using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>
/// Decides from successive status reports whether all groups are whole. A group is whole if it has a leader and all its
/// replicas are caught-up voters on healthy nodes.
/// </summary>
/// <param name="silos">Silos that must be up, whether or not they hold replicas.</param>
internal sealed class Wholeness(IReadOnlyList<string> silos)
{
    /// <summary>
    /// Each group's commit index in the previous status report. Followers are compared with this older index, because
    /// under load they always lag slightly behind the current one.
    /// </summary>
    private Dictionary<GroupId, LogIndex> _committed = [];

    /// <summary>Describes each problem. The list is empty if all groups are whole.</summary>
    public IReadOnlyList<string> FindProblems(ClusterStatus status)
    {
        List<string> problems =
            [.. ProblemsOfNodes(status), .. status.Members.SelectMany(ProblemsOf), .. ProblemsOfLayout(status)];
        _committed = status.Members.Where(group => group.Replicas.Count > 0)
            .ToDictionary(group => group.Descriptor.Group, CommitOf);
        return problems;
    }

    /// <summary>The groups that would lose their majority if the given silo stopped.</summary>
    public static GroupId[] GroupsNeeding(string silo, ClusterStatus status)
    {
        HashSet<NodeName> hosted = [.. status.Nodes.Where(node => HostOf(node) == silo).Select(node => node.Node)];
        return [.. status.Members.Select(group => group.Descriptor)
            .Where(group => 2 * group.Replicas.Count(place => hosted.Contains(place.Node)) >= group.Replicas.Count)
            .Select(group => group.Group)];
    }

    private static string HostOf(NodeStatus node) => node.Silo ?? node.Node.Value;

    private static LogIndex CommitOf(GroupReplicas group) => group.Replicas.Max(replica => replica.Commit);

    private static IEnumerable<string> ProblemsOfLayout(ClusterStatus status)
    {
        GroupDescriptor[] groups = [.. status.Members.Select(m => m.Descriptor).Where(g => g.Group != GroupId.Meta)];
        HashSet<string> starts = [.. groups.Select(group => Convert.ToHexString(group.Start))];
        if (!starts.Contains("") || !groups.All(group => starts.Contains(Convert.ToHexString(group.End))))
            yield return "some keys belong to a group of which no replica answers";
        int most = groups.Select(group => group.Replicas.Count).DefaultIfEmpty().Max();
        foreach (GroupDescriptor group in groups.Where(group => group.Replicas.Count < most))
            yield return $"{group.Group} has fewer replicas than another group";
    }

    private IEnumerable<string> ProblemsOfNodes(ClusterStatus status)
    {
        HashSet<NodeName> used = [.. status.Members.SelectMany(group => group.Descriptor.Replicas).Select(r => r.Node)];
        foreach (NodeStatus node in status.Nodes.Where(n => used.Contains(n.Node) || silos.Contains(HostOf(n))))
        {
            if (!node.IsUp) yield return $"{node.Node} is down";
            else if (node.Problem is { } problem) yield return $"{node.Node} has a problem: {problem}";
        }
        if (status.Nodes.All(node => node.Silo is null))
        {
            foreach (string silo in silos.Except(status.Nodes.Select(HostOf)))
                yield return $"{silo} is not a node of the cluster";
            yield break;
        }
        // Slots move until they are spread evenly, and a slot is down while it moves.
        ILookup<string, NodeStatus> slots = status.Nodes.Where(node => node.Silo is not null).ToLookup(HostOf);
        int most = slots.Max(hosted => hosted.Count());
        foreach (string silo in silos.Union(slots.Select(hosted => hosted.Key)))
            if (slots[silo].Count() < most - 1) yield return $"{silo} does not host its share of the slots";
    }

    private IEnumerable<string> ProblemsOf(GroupReplicas members)
    {
        GroupId group = members.Descriptor.Group;
        if (members.Replicas.Where(replica => replica.Phase == ReplicaPhase.Leader).MaxBy(r => r.Term)
            is not { } leader)
        {
            yield return $"{group} has no leader";
            yield break;
        }
        LogIndex committed = _committed.GetValueOrDefault(group, CommitOf(members));
        foreach (ReplicaPlacement place in members.Descriptor.Replicas)
        {
            string? problem = members.Replicas.FirstOrDefault(replica => replica.Node == place.Node) switch
            {
                null => "is not open",
                { Role: "failed" } replica => $"has failed: {replica.Reason}",
                _ when place.Role != ReplicaRole.Voter => "is being added or removed",
                var replica when replica.Phase is not (ReplicaPhase.Leader or ReplicaPhase.Follower)
                    || replica.Term != leader.Term =>
                    "does not follow the leader",
                var replica when replica.Applied < committed => "is catching up",
                _ => null,
            };
            if (problem is not null) yield return $"{group} on {place.Node} {problem}";
        }
    }
}
