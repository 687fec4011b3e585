using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class NodesCommand : ShellCommand
{
    public override string Name => "nodes";

    public override string Usage => "nodes";

    public override string Summary => "Prints the nodes and what they hold, one in each line.";

    public override string Details => """
        A terminal gets a verdict and a table, with the load of the groups that each node leads. A pipe gets these lines:
        node node-1 zone= state=up|suspect|gone|draining|removed replicas= leaders= bytes=      and problem= if it lost its data
        A node that is down is suspect after some seconds, and gone once other nodes replace its replicas.
        bytes= counts the keys and values of its replicas. An empty zone= means none. Blanks in values print as \x20.
        """;

    public override (int Min, int Max) ArgumentCount => (0, 0);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        AdministrationAnswer answer = await context.AskAsync(new ListNodesRequest(), cancellationToken);
        if (context.Output.Json is { } json)
        {
            json.List("nodes", answer.Nodes, node => Describe(json, node));
            return;
        }
        if (context.Output is TerminalOutput)
        {
            AdministrationAnswer groups = await context.AskAsync(new ListGroupsRequest(), cancellationToken);
            ClusterStatus status = await context.GetStatusAsync(cancellationToken);
            ScalingViews.PrintNodes(context.Output, answer.Nodes, groups.Groups,
                down: [.. status.Nodes.Where(node => !node.IsUp).Select(node => node.Node)]);
            return;
        }
        foreach (NodeOverview node in answer.Nodes)
        {
            context.Output.Line($"node {Fields.Of(node.Name.Value)} zone={Fields.Of(node.Zone)} "
                + FormattableString.Invariant($"state={NameOf(node.State)} replicas={node.Replicas} ")
                + FormattableString.Invariant($"leaders={node.Leaders} bytes={node.Bytes}")
                + (node.Problem is null ? "" : $" problem={Fields.Of(node.Problem)}"));
        }
    }

    public static JsonResult Describe(JsonResult json, NodeOverview node) => json.Text("node", node.Name.Value)
        .Text("zone", node.Zone).Text("state", NameOf(node.State)).Number("replicas", node.Replicas)
        .Number("leaders", node.Leaders).Number("bytes", node.Bytes).Text("problem", node.Problem);

    /// <summary>A node's state for people. <see cref="NameOf"/> has the words that scripts rely on.</summary>
    /// <param name="isDown">Whether the node has not answered the request for its status.</param>
    public static string WordOf(NodeState state, bool isDown) => state switch
    {
        NodeState.Up or NodeState.Suspect when isDown => "down",
        NodeState.Suspect or NodeState.Gone when !isDown => "cut off",
        _ => isDown ? $"down, {NameOf(state)}" : NameOf(state),
    };

    public static string NameOf(NodeState state) => state switch
    {
        NodeState.Up => "up",
        NodeState.Suspect => "suspect",
        NodeState.Gone => "gone",
        NodeState.Draining => "draining",
        NodeState.Removed => "removed",
        _ => throw new ArgumentOutOfRangeException(nameof(state), state, "unknown node state"),
    };
}
