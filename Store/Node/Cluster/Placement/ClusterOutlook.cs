using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Answers a platform's questions from the model: may this node stop, is that new node ready, does any group lack a
/// replica? Each answer is a reason, or null if there is nothing to wait for or to warn of.
/// </summary>
internal sealed class ClusterOutlook
{
    private const int MostNamedGroups = 20;

    private readonly ClusterModel _model;
    private readonly PlacementPass _pass;
    private readonly ModelGroup[] _lacking;

    public ClusterOutlook(ClusterModel model, PlacementOptions options)
    {
        _model = model;
        _pass = new PlacementPass(model, options);
        _lacking = [.. _pass.Groups.Where(group => IsShort(group) || Absent(group).Any())];
        WhyNotRedundant = _lacking.Length == 0 ? null : string.Join("; ", _lacking.GroupBy(DescribeLack)
            .Take(MostNamedGroups).Select(same => $"a replica is missing in {Name(same)}: {same.Key}"));
    }

    /// <summary>Names the groups that lack a replica, and what the cluster waits for.</summary>
    public string? WhyNotRedundant { get; }

    /// <summary>Why a stopping node should keep running for a while.</summary>
    public string? WhyNotStop(NodeName node)
    {
        ModelGroup[] groups = [.. _pass.Groups.Where(group => VotesIn(group, node))];
        return Describe(groups.Where(group => new StopRisk(_pass, group).CanBeRescued),
                "would lose the majority, and the replicas have not moved yet")
            ?? Describe(groups.Where(group => PlacementPass.IsJoint(group) && group.Leader is not null),
                "must finish a change of replicas")
            ?? Describe(groups.Where(group => new StopRisk(_pass, group).MustCatchUp),
                "would depend on a replica that is catching up");
    }

    /// <summary>The groups that a stopping node leaves without a majority, unless the whole cluster stops.</summary>
    public string? WhatStopCosts(NodeName node) => !_pass.Targets.Any(other => other.IsHeard) ? null : Describe(
        _pass.Groups.Where(group => VotesIn(group, node) && new StopRisk(_pass, group) is
            { LosesMajority: true, CanBeRescued: false }),
        "will have no majority, and too few other nodes can take the replicas");

    /// <summary>
    /// Names the groups that lack a replica which a node is about to get. A new node also waits for those that other
    /// nodes are about to get, because its platform stops the next node as soon as it is ready. So it waits even if
    /// it is drained, or its disk is full.
    /// </summary>
    public string? WhyNotFilled(NodeName node)
    {
        PassNode target = _pass.Node(node);
        if (!target.Model.IsNew && target is not { IsTarget: true, IsFull: false }) return null;
        ModelGroup[] lacking = [.. _pass.Groups.Where(group => IsShort(group) || group.Descriptor.Replicas.Any(
            replica => replica.Role != ReplicaRole.Learner && WillBeReplaced(replica, target)))];
        return Describe(lacking.Where(group => !VotesIn(group, node)), $"must first get a replica on {node}")
            ?? Describe(lacking.Where(group => target.Model.IsNew && IsRepairable(group)), "must first be repaired");
    }

    private bool IsRepairable(ModelGroup group) => _pass.FindPlace(group, from: null) is not null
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
    private bool WillBeReplaced(ReplicaPlacement voter, PassNode by) => _pass.Node(voter.Node) switch
    {
        { State: NodeState.Gone or NodeState.Removed } => true,
        { IsHeard: false } or { IsStopping: true } => by.Model.IsNew,
        _ => false,
    };

    /// <summary>Whether a group has too few voters. A cluster of two nodes needs only two.</summary>
    private bool IsShort(ModelGroup group) =>
        PlacementPass.Voters(group).Length < Math.Min(_pass.Options.ReplicaCount, _model.Nodes.Count);

    private IEnumerable<PassNode> Absent(ModelGroup group) => PlacementPass.Voters(group)
        .Where(voter => !_pass.IsAlive(group, voter)
            || _pass.Node(voter.Node) is { IsStopping: true, IsHeard: false })
        .Select(voter => _pass.Node(voter.Node));

    private string DescribeLack(ModelGroup group)
    {
        PassNode[] absent = [.. Absent(group)];
        string cause = absent.Length == 0 ? $"there are only {PlacementPass.Voters(group).Length}"
            : $"no answer comes from {string.Join(", ", absent.Select(node => node.Name))}";
        return $"{cause}, and {DescribeWait(group, absent)}";
    }

    private string DescribeWait(ModelGroup group, PassNode[] absent)
    {
        if (!_pass.HasMajority(group, PlacementPass.Voters(group)))
            return "there is no majority until another of the nodes is back, or an administrator runs 'recover'";
        if ((group.Move?.To ?? PlacementPass.FirstLearner(group.Descriptor)?.Node) is { } to)
            return $"it is being copied to {to}";
        if (_pass.FindPlace(group, from: null) is null) return "the cluster waits for a node that can take it";
        TimeSpan left = absent.Where(node => node.State != NodeState.Removed)
            .Select(node => (node.Model.GoneAfter ?? _pass.Options.GoneAfter) - node.Model.SilentFor)
            .DefaultIfEmpty().Min();
        return left > TimeSpan.Zero
            ? $"the cluster waits {(long)left.TotalSeconds + 1} s more before it rebuilds the replica"
            : "it waits for its turn to be copied";
    }
}
