using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>The worst thing about the cluster, and what to do about it, in one sentence.</summary>
/// <param name="Level"><c>good</c>, <c>warning</c> or <c>failure</c>.</param>
internal sealed record ClusterVerdict(string Level, string Text)
{
    private static readonly TimeSpan CertificateWarning = TimeSpan.FromDays(7);

    /// <param name="backupProblem">Why backups are overdue or fail, if this process knows.</param>
    public static ClusterVerdict Of(ClusterPicture cluster, string? backupProblem, DateTimeOffset now)
    {
        ClusterStatus status = cluster.Status;
        HashSet<NodeName> needed =
            [.. status.Members.SelectMany(group => group.Descriptor.Replicas).Select(r => r.Node)];
        NodeName[] down = [.. status.Nodes.Where(node => !node.IsUp && needed.Contains(node.Node)).Select(n => n.Node)];
        if (status.Groups.Count(group => group.Leader is null) is > 0 and var leaderless)
        {
            return new("failure", $"{leaderless} of {Count(status.Groups.Count, "group")} cannot serve for lack of a "
                + (down.Length > 0
                    ? $"leader: start {List(down)}, or use kv recover if the data there is lost."
                    : "leader: if that lasts more than a few seconds, check the network between the silos."));
        }
        if (status.Nodes.Where(node => !node.IsUp).Select(node => node.Node).ToArray() is [_, ..] absent
            && cluster.LacksGroups())
        {
            return new("failure", "Some keys cannot be served, because no replica of their group answers: "
                + $"start {List(absent)}, or use kv recover if the data there is lost.");
        }
        if (status.Nodes.FirstOrDefault(node => node is { IsUp: true, Problem: not null }) is { } troubled)
            return new("failure", $"{troubled.Node} needs your help: {troubled.Problem!.TrimEnd('.')}.");
        if (cluster.Retirement is { } retired) return new("failure", $"{char.ToUpperInvariant(retired.Reason[0])}{retired.Reason[1..]}.");
        if (cluster.Standby is { } standby && WarningOfReplicas(cluster, down) is null) return OfStandby(standby, backupProblem, now);
        if (down is [] && RestoreProgress.Describe(status) is { } restore) return new("warning", $"Wait: {restore}.");
        return (WarningOfReplicas(cluster, down) ?? WarningOfUpkeep(cluster, backupProblem, now)) is { } warning
            ? new("warning", warning)
            : new("good", $"All is well: {Count(status.Groups.Count, "group")} on "
                + $"{Count(status.Nodes.Count(node => node.IsUp), "silo")}, each with a leader."
                + (cluster.HotSpot is { } hot ? $" But look at {hot}." : ""));
    }

    private static ClusterVerdict OfStandby(StandbyRecord standby, string? problem, DateTimeOffset now) =>
        standby.Problem is not null ? new("warning", $"This standby does not advance: {standby.Problem.TrimEnd('.')}.")
        : standby.SecondsBehind(now) is not { } behind ? new("warning", "This standby is loading its first backup.")
        : new(problem is null ? "good" : "warning",
            $"This cluster is a standby, {behind} s behind its destination. It runs no grains until you promote it.");

    private static string? WarningOfSlowSilo(ClusterStatus status) =>
        status.Nodes.FirstOrDefault(node => node.Health?.WhySlow is not null) is { } slow
            ? $"{slow.Node} is slow; {slow.Health!.WhySlow}."
            : null;

    private static string? WarningOfOverload(ClusterStatus status)
    {
        string[] limits = [.. status.Nodes.Where(node => node.Health?.WhyOverloaded is not null)
            .GroupBy(node => node.Health!.WhyOverloaded, node => node.Node, (why, nodes) => $"On {List([.. nodes])}, {why}.")];
        return limits is [] ? null : $"The store is overloaded, so calls wait. {string.Join(' ', limits)}";
    }

    private static string? WarningOfReplicas(ClusterPicture cluster, NodeName[] down)
    {
        if (down.Length > 0)
        {
            return $"{List(down)} {(down.Length == 1 ? "is" : "are")} down, and all keys are still served: start "
                + $"{(down.Length == 1 ? "it" : "them")} again, or add a silo to take the replicas.";
        }
        if (cluster.Status.Replicas.FirstOrDefault(replica => replica.Phase == ReplicaPhase.Failed) is { } failed)
            return $"The replica of {failed.Group} on {failed.Node} has failed ({failed.Reason}): restart that silo.";
        if (cluster.Nodes is null)
            return WarningOfOverload(cluster.Status) ?? "The controller does not answer, so nothing is repaired: check the silos that hold g0.";
        if (cluster.Nodes.FirstOrDefault(node => node is { State: NodeState.Suspect or NodeState.Gone, Replicas: > 0 })
            is { } silent)
            return $"{silent.Name} does not reach the others, and all keys are still served: check its network.";
        int[] copies = [.. cluster.Status.Members.Where(group => group.Descriptor.Group != GroupId.Meta).Select(group =>
            group.Descriptor.Replicas.Count(replica => replica.Role != ReplicaRole.Learner))];
        return copies.Count(count => count < FormationPlan.ReplicationFactor) is > 0 and var few
            ? $"{few} of {Count(copies.Length, "group")} would not survive the loss of a silo"
                + (cluster.Nodes.Count(node => node.State == NodeState.Up) < FormationPlan.ReplicationFactor
                    ? ": run three silos or more."
                    : " until the missing replicas have been copied.")
            : null;
    }

    private static string? WarningOfUpkeep(ClusterPicture cluster, string? backupProblem, DateTimeOffset now)
    {
        if ((backupProblem ?? cluster.Backups?.Failure?.Message) is { } problem)
            return $"Check the destination of the backups: {problem.TrimEnd('.')}.";
        foreach (NodeStatus node in cluster.Status.Nodes)
        {
            if (node.Health?.CertificateEnd is { } end && end - now < CertificateWarning)
                return $"The certificate of {node.Node} ends on {end.UtcDateTime:s}Z: replace its files.";
        }
        // A notice can last for ever, as that of a small cache does, so it must not hide the others.
        return WarningOfOverload(cluster.Status) ?? WarningOfSlowSilo(cluster.Status)
            ?? cluster.Status.Nodes.Where(node => node.Health?.Notice is not null)
                .Select(node => $"Look at {node.Node}: {node.Health!.Notice!.TrimEnd('.')}.").FirstOrDefault();
    }

    private static string Count(int count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";

    private static string List(NodeName[] nodes) => nodes switch
    {
        [var one] => $"{one}",
        { Length: <= 4 } => $"{string.Join(", ", nodes[..^1])} and {nodes[^1]}",
        _ => $"{string.Join(", ", nodes[..3])} and {nodes.Length - 3} more",
    };
}
