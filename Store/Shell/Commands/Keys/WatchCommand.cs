using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class WatchCommand : ShellCommand
{
    public override string Name => "watch";

    public override string Usage => "watch [START END|--prefix P] [--limit N]";

    public override string Summary => "Prints changes as they happen: watching, then put K V or del K for each.";

    public override string Details => """
        Every change after the line watching is printed once, those of one key in their order. If the line comes again,
        changes before it may be missing: read the keys again. Without START, END and --prefix, all keys are watched.
        Keys and values are printed as one types them, so the lines are commands.
        Ends after N changes, or by Ctrl-C.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } = [OptionSpec.Prefix, new("limit", TakesValue: true)];

    public override (int Min, int Max) ArgumentCount => (0, 2);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        long left = arguments.Integer("limit", min: 1, max: long.MaxValue, absent: long.MaxValue);
        KeyRange range = arguments.Range(this) ?? KeyRange.All;
        if (!range.End.IsEmpty && range.Start.Span.SequenceCompareTo(range.End.Span) >= 0)
            throw new ShellException("BadArgument", "START is not before END, so there is nothing to watch; correct them");
        try
        {
            await foreach (Change change in context.Store.WatchAsync(range, cancellationToken: cancellationToken))
            {
                if (context.Output.Json is { } json) Describe(json, change);
                else context.Output.Line(Describe(change));
                await context.Output.FlushAsync();
                if (change.Kind != ChangeKind.Start && --left == 0) return;
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // Cancellation is the normal end of a watch without a limit.
        }
    }

    private static void Describe(JsonResult json, Change change)
    {
        json.Text("kind", change.Kind.ToString().ToLowerInvariant());
        if (change.Kind != ChangeKind.Start) json.Bytes("key", change.Key.Span).Number("version", change.Version);
        if (change.Kind == ChangeKind.Put) json.Bytes("value", change.Value.Span);
        json.EndDocument();
    }

    private static string Describe(Change change) => change.Kind switch
    {
        ChangeKind.Start => "watching",
        ChangeKind.Put => $"put {Fields.Typed(change.Key)} {Fields.Typed(change.Value)}",
        ChangeKind.Delete => $"del {Fields.Typed(change.Key)}",
        _ => throw new ArgumentOutOfRangeException(nameof(change), change.Kind, "no such kind of change"),
    };
}
