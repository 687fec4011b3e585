using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class CountCommand : ShellCommand
{
    public override string Name => "count";

    public override string Usage => "count [START END|--prefix P] [--cf CF] [--consistency linearizable|lease|stale]";

    public override string Summary => "Prints how many keys lie from START to before END, begin with P, or exist at all.";

    public override string Details => """
        Counts what scan would print, without sending the rows. A group that lies wholly in the range answers at once.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [OptionSpec.Family, OptionSpec.Consistency, OptionSpec.Prefix];

    public override (int Min, int Max) ArgumentCount => (0, 2);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        var options = new ReadOptions(arguments.Family, arguments.Consistency);
        long count = await context.Store.CountAsync(arguments.Range(this) ?? KeyRange.All, options, cancellationToken);
        if (context.Output.Json is { } json) json.Number("count", count);
        else context.Output.Line($"{count}");
    }
}
