using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>The load of a cluster at one moment, as its controller knows it.</summary>
/// <param name="Nodes">The busiest first.</param>
/// <param name="Groups">The busiest first.</param>
internal sealed record LoadSample(DateTimeOffset Time, IReadOnlyList<(NodeOverview Node, double Load)> Nodes,
    IReadOnlyList<GroupOverview> Groups)
{
    public double Load => Groups.Sum(group => group.OperationsPerSecond);

    public long Keys => Groups.Sum(group => group.Keys);

    public long Bytes => Groups.Sum(group => group.Bytes);

    public int GroupsWithoutLeader => Groups.Count(group => group.Leader is null);

    /// <summary>Null if the nodes were not asked.</summary>
    public HotKeys? Hot { get; init; }

    public static Task<LoadSample> TakeAsync(ShellContext context, CancellationToken cancellationToken) =>
        context.WithinAsync("the load", context.Options.StatusTimeout, async token =>
        {
            AdministrationAnswer[] answers = await Task.WhenAll(
                context.AskAsync(new ListNodesRequest(), token), context.AskAsync(new ListGroupsRequest(), token));
            LoadSample sample = Of(context.Options.TimeProvider.GetUtcNow(), answers[0].Nodes, answers[1].Groups);
            return await sample.WithKeysAsync(context, token);
        }, cancellationToken);

    public static LoadSample Of(DateTimeOffset time, IEnumerable<NodeOverview> nodes, IEnumerable<GroupOverview> groups)
    {
        // A group without a leader serves nothing, whatever its last leader reported.
        GroupOverview[] busiest = [.. groups
            .Select(group => group.Leader is null ? group with { OperationsPerSecond = 0 } : group)
            .OrderByDescending(group => group.OperationsPerSecond)];
        ILookup<NodeName?, double> led = busiest.ToLookup(group => group.Leader, group => group.OperationsPerSecond);
        return new LoadSample(time,
            [.. nodes.Select(node => (node, Load: led[node.Name].Sum())).OrderByDescending(node => node.Load)],
            busiest);
    }

    /// <param name="limit">The most groups to list.</param>
    public void Describe(JsonResult json, int limit) => json.Time("time", Time).Fraction("operationsPerSecond", Load)
        .Number("keys", Keys).Number("bytes", Bytes).Number("groupCount", Groups.Count)
        .Number("groupsWithoutLeader", GroupsWithoutLeader)
        .List("nodes", Nodes, node => NodesCommand.Describe(json, node.Node).Fraction("operationsPerSecond", node.Load))
        .List("groups", Groups.Take(limit), group => ListGroupsCommand.Describe(json, group))
        .Fraction("conflictsPerSecond", Hot?.Conflicts)
        .List("hotKeys", Hot?.Keys ?? [], hot => json.Bytes("key", hot.Key.Span).Fraction("readsPerSecond", hot.Reads)
            .Fraction("writesPerSecond", hot.Writes).Fraction("conflictsPerSecond", hot.Conflicts));

    private async Task<LoadSample> WithKeysAsync(ShellContext context, CancellationToken token)
    {
        if (context.Store is not KvClient client) return this;
        // Each node is asked through its busiest group, which is awake anyway.
        IEnumerable<(NodeName Node, GroupId Group)> asked =
            from node in Nodes
            where node.Node.State is NodeState.Up or NodeState.Draining
            let any = Groups.FirstOrDefault(one => one.Leader == node.Node.Name)
                ?? Groups.FirstOrDefault(one => one.Descriptor.Replicas.Any(place => place.Node == node.Node.Name))
            where any is not null
            select (node.Node.Name, any.Descriptor.Group);
        return this with { Hot = await HotKeys.AskAsync(client, asked, context.Options.TimeProvider, token) };
    }
}
