using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>What the nodes, the controller and the schedule of backups have said at one moment.</summary>
/// <param name="Groups">Null if the controller has not answered.</param>
/// <param name="Nodes">Null if the controller has not answered.</param>
internal sealed record ClusterPicture(ClusterStatus Status, IReadOnlyList<GroupOverview>? Groups,
    IReadOnlyList<NodeOverview>? Nodes, ScheduleRecord? Backups)
{
    /// <summary>Null unless the cluster is a standby.</summary>
    public StandbyRecord? Standby { get; init; }

    public RetirementRecord? Retirement { get; init; }

    /// <summary>Why the controller does not split a group that is too busy; null if there is none.</summary>
    public string? HotSpot { get; init; }

    /// <summary>Leaves out the meta group, as every count of groups does.</summary>
    public int CountReplicas(NodeName node) => Status.Members.Count(
        group => group.Descriptor.Group != GroupId.Meta && group.Descriptor.Replicas.Any(place => place.Node == node));

    /// <summary>
    /// Whether some keys belong to none of the listed groups. A group that was split off is listed only while one of
    /// its replicas answers.
    /// </summary>
    public bool LacksGroups()
    {
        HashSet<string> starts = [.. Status.Groups.Select(group => Convert.ToHexString(group.Start.Span))];
        return !starts.Contains("")
            || !Status.Groups.All(group => starts.Contains(Convert.ToHexString(group.End.Span)));
    }

    /// <summary>How many groups would have no majority if a node stopped.</summary>
    public int CountNeeding(NodeName node) => Status.Members.Count(group => group.Descriptor.Group != GroupId.Meta
        && !group.Descriptor.HasMajority(other => other != node
            && group.Replicas.Any(replica => replica.Node == other
                && replica.Phase is ReplicaPhase.Leader or ReplicaPhase.Follower)));

    /// <summary>Predicts the controller's refusal of a drain; null if the other nodes can take the replicas.</summary>
    public string? WhyNoDrain(NodeName node)
    {
        int others = Status.Nodes.Count(other => other.Node != node && other.IsUp
            && Nodes?.FirstOrDefault(known => known.Name == other.Node)?.State is null or NodeState.Up);
        int needed = Status.Members.Select(group => group.Descriptor.Replicas)
            .Where(replicas => replicas.Any(place => place.Node == node))
            .Select(replicas => replicas.Count(place => place.Role is not (ReplicaRole.Learner or ReplicaRole.Outgoing)))
            .DefaultIfEmpty().Max();
        return others < needed ? $"No other silo can take the replicas of {node}. Add one first." : null;
    }
}
