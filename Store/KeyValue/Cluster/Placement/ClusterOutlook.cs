using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Answers a platform's questions from the model: may this node stop, is that new node ready, does any group lack a
/// replica? Each answer is a reason, or null if there is nothing to wait for or to warn of.
/// </summary>
internal sealed class ClusterOutlook
{
    private const int MostNamedGroups = 20;

    private readonly ClusterModel _model;
    private readonly PlacementRound _round;
    private readonly ModelGroup[] _lacking;

    public ClusterOutlook(ClusterModel model, PlacementOptions options)
    {
        _model = model;
        _round = new PlacementRound(model, options);
        _lacking = [.. _round.Groups.Where(group => IsShort(group) || Absent(group).Any())];
        WhyNotRedundant = _lacking.Length == 0 ? null : string.Join("; ", _lacking.GroupBy(DescribeLack)
            .Take(MostNamedGroups).Select(same => $"a replica is missing in {Name(same)}: {same.Key}"));
    }

    /// <summary>Names the groups that lack a replica, and what the cluster waits for.</summary>
    public string? WhyNotRedundant { get; }

    /// <summary>Why a stopping node should keep running for a while.</summary>
    public string? WhyNotStop(NodeName node)
    {
        ModelGroup[] groups = [.. _round.Groups.Where(group => VotesIn(group, node))];
        return Describe(groups.Where(group => new StopRisk(_round, group).CanBeRescued),
                "would lose the majority, and the replicas have not moved yet")
            ?? Describe(groups.Where(group => PlacementRound.IsJoint(group) && group.Leader is not null),
                "must finish a change of replicas")
            ?? Describe(groups.Where(group => new StopRisk(_round, group).MustCatchUp),
                "would depend on a replica that is catching up");
    }

    /// <summary>The groups that a stopping node leaves without a majority, unless the whole cluster stops.</summary>
    public string? WhatStopCosts(NodeName node) => !_round.Targets.Any(other => other.IsHeard) ? null : Describe(
        _round.Groups.Where(group => VotesIn(group, node) && new StopRisk(_round, group) is
            { LosesMajority: true, CanBeRescued: false }),
        "will have no majority, and too few other nodes can take the replicas");

    /// <summary>
    /// Names the groups that lack a replica which a node is about to get. A new node also waits for those that other
    /// nodes are about to get, because its platform stops the next node as soon as it is ready. So it waits even if
    /// it is drained, or its disk is full.
    /// </summary>
    public string? WhyNotFilled(NodeName node)
    {
        RoundNode target = _round.Node(node);
        if (!target.Model.IsNew && target is not { IsTarget: true, IsFull: false }) return null;
        ModelGroup[] lacking = [.. _round.Groups.Where(group => IsShort(group) || group.Descriptor.Replicas.Any(
            replica => replica.Role != ReplicaRole.Learner && WillBeReplaced(replica, target)))];
        return Describe(lacking.Where(group => !VotesIn(group, node)), $"must first get a replica on {node}")
            ?? Describe(lacking.Where(group => target.Model.IsNew && IsRepairable(group)), "must first be repaired");
    }

    private bool IsRepairable(ModelGroup group) => _round.FindPlace(group, from: null) is not null
        || group.Descriptor.Replicas.Any(replica => replica.Role != ReplicaRole.Voter);

    private static bool VotesIn(ModelGroup group, NodeName node) =>
        group.Descriptor.Replicas.Any(replica => replica.Node == node && replica.Role != ReplicaRole.Learner);

    private static string Name(IEnumerable<ModelGroup> groups)
    {
        GroupId[] ids = [.. groups.Select(group => group.Group)];
        string more = ids.Length > MostNamedGroups ? $" and {ids.Length - MostNamedGroups} more groups" : "";
        return string.Join(", ", ids.Take(MostNamedGroups)) + more;
    }

    private static string? Describe(IEnumerable<ModelGroup> groups, string predicate) =>
        Name(groups) is { Length: > 0 } names ? $"{names} {predicate}" : null;

    /// <summary>A new node's arrival shortens the wait for every node that is unheard or stopping.</summary>
    private bool WillBeReplaced(ReplicaPlacement voter, RoundNode by) => _round.Node(voter.Node) switch
    {
        { State: NodeState.Gone or NodeState.Removed } => true,
        { IsHeard: false } or { IsStopping: true } => by.Model.IsNew,
        _ => false,
    };

    /// <summary>Whether a group has too few voters. A cluster of two nodes needs only two.</summary>
    private bool IsShort(ModelGroup group) =>
        PlacementRound.Voters(group).Length < Math.Min(_round.Options.ReplicaCount, _model.Nodes.Count);

    private IEnumerable<RoundNode> Absent(ModelGroup group) => PlacementRound.Voters(group)
        .Where(voter => !_round.IsAlive(group, voter)
            || _round.Node(voter.Node) is { IsStopping: true, IsHeard: false })
        .Select(voter => _round.Node(voter.Node));

    private string DescribeLack(ModelGroup group)
    {
        RoundNode[] absent = [.. Absent(group)];
        string cause = absent.Length == 0 ? $"there are only {PlacementRound.Voters(group).Length}"
            : $"no answer comes from {string.Join(", ", absent.Select(node => node.Name))}";
        return $"{cause}, and {DescribeWait(group, absent)}";
    }

    private string DescribeWait(ModelGroup group, RoundNode[] absent)
    {
        if (!_round.HasMajority(group, PlacementRound.Voters(group)))
            return "there is no majority until another of the nodes is back, or an administrator runs 'recover'";
        if ((group.Move?.To ?? PlacementRound.FirstLearner(group.Descriptor)?.Node) is { } to)
            return $"it is being copied to {to}";
        if (_round.FindPlace(group, from: null) is null) return "the cluster waits for a node that can take it";
        TimeSpan left = absent.Where(node => node.State != NodeState.Removed)
            .Select(node => (node.Model.GoneAfter ?? _round.Options.GoneAfter) - node.Model.SilentFor)
            .DefaultIfEmpty().Min();
        return left > TimeSpan.Zero
            ? $"the cluster waits {(long)left.TotalSeconds + 1} s more before it rebuilds the replica"
            : "it waits for its turn to be copied";
    }
}
