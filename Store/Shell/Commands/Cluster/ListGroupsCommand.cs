using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class ListGroupsCommand : ShellCommand
{
    public override string Name => "groups";

    public override string Usage => "groups [add N [--from COUNT]]";

    public override string Summary => "Prints the groups in key order, or adds N where the load and the data are.";

    public override string Details => """
        A terminal gets a verdict and a table, and a pipe these lines:
        group g7 start= end= bytes= leader= replicas= ops_per_s=      and operation= while the group is changed
        An empty start= or end= is unbounded, an empty leader= unknown. Blanks in values print as \x20.
        replicas= names nodes, comma-separated. NODE/learner gets all data but does not vote yet. While the voters
        change, NODE/incoming is being added and NODE/outgoing removed.
        groups add prints each step in a line, then OK. Each time you type it, it asks for N more groups. If you did not
        see the end of one, repeat it as its error says, with --from: COUNT is the number of groups that it began with.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } = [new("from", TakesValue: true)];

    public override IReadOnlyList<string> Verbs => ["add"];

    public override (int Min, int Max) ArgumentCount => (0, 2);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        if (arguments.Count == 0 && !arguments.Has("from")) await PrintAsync(context, cancellationToken);
        else await AddAsync(context, arguments, cancellationToken);
    }

    public static void Describe(JsonResult json, GroupOverview group) => json
        .Text("group", group.Descriptor.Group.ToString()).Bytes("start", group.Descriptor.Start)
        .Bytes("end", group.Descriptor.End).Number("bytes", group.Bytes).Number("keys", group.Keys)
        .Text("leader", group.Leader?.Value)
        .List("replicas", group.Descriptor.Replicas, replica =>
            json.Text("node", replica.Node.Value).Text("role", replica.Role.ToString().ToLowerInvariant()))
        .Fraction("operationsPerSecond", group.OperationsPerSecond).Text("operation", group.Operation);

    private static async Task PrintAsync(ShellContext context, CancellationToken cancellationToken)
    {
        AdministrationAnswer answer = await context.AskAsync(new ListGroupsRequest(), cancellationToken);
        if (context.Output.Json is { } json) json.List("groups", answer.Groups, group => Describe(json, group));
        else if (context.Output is TerminalOutput) ScalingViews.PrintGroups(context.Output, answer.Groups);
        else foreach (GroupOverview group in answer.Groups) context.Output.Line(Describe(group));
    }

    private async Task AddAsync(ShellContext context, CommandArguments arguments, CancellationToken cancellationToken)
    {
        const int Most = GroupLimits.MaxGroups;
        if (arguments.Count != 2 || !arguments[0].Equals("add"u8))
            throw new ShellException("BadArgument", $"the only subcommand is add, with a number; usage: {Usage}");
        if (!int.TryParse(arguments[1].Bytes.Span, NumberStyles.None, CultureInfo.InvariantCulture, out int more)
            || more is < 1 or > Most)
        {
            throw new ShellException("BadArgument",
                $"{arguments[1].Quoted} is not a number of groups; write one from 1 to {Most}");
        }
        int from = (int)arguments.Integer("from", min: 1, max: Most, absent: 0);
        int present = (await context.AskAsync(new ListGroupsRequest(), cancellationToken)).Groups.Count;
        if (from == 0) from = present;
        if (from > present)
        {
            throw new ShellException("BadArgument", $"there are only {present} groups; --from is the number of groups "
                + "that an unfinished 'groups add' began with");
        }
        if (from + more > Most)
        {
            throw new ShellException("BadArgument",
                $"{from} groups and {more} more are too many; there can be {Most}");
        }
        await ControllerJob.RunAsync(context, new GrowGroupsRequest(from + more),
            string.Create(CultureInfo.InvariantCulture, $"groups add {more} --from {from}"), cancellationToken);
    }

    private static string Describe(GroupOverview group)
    {
        GroupDescriptor what = group.Descriptor;
        string replicas = string.Join(',', what.Replicas.Select(Describe));
        return FormattableString.Invariant($"group {what.Group} start={Fields.Of(what.Start)} ")
            + FormattableString.Invariant($"end={Fields.Of(what.End)} bytes={group.Bytes} ")
            + $"leader={Fields.Of(group.Leader?.Value)} replicas={replicas} "
            + FormattableString.Invariant($"ops_per_s={group.OperationsPerSecond:0.0}")
            + (group.Operation is null ? "" : $" operation={Fields.Of(group.Operation)}");
    }

    public static string Describe(ReplicaPlacement replica) => Fields.Of(replica.Node.Value) + replica.Role switch
    {
        ReplicaRole.Learner => "/learner",
        ReplicaRole.Incoming => "/incoming",
        ReplicaRole.Outgoing => "/outgoing",
        _ => "",
    };
}
