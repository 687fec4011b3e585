using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class ScanCommand : ShellCommand
{
    public override string Name => "scan";

    public override string Usage =>
        "scan START END|--prefix P [--limit N] [--reverse] [--keys-only] [--stamp] [--cf CF] "
        + "[--consistency linearizable|lease|stale]";

    public override string Summary => "Prints the keys from START to before END, or those that begin with P, then (N rows).";

    public override string Details => """
        START is inclusive and END exclusive, also with --reverse, which only turns the order round; "" is unbounded.
        Each line is the key, a tab, and the value; with --keys-only, just the key.
        Crosses groups in order; each group's part is linearizable at its own moment.
        --stamp first prints the line stamp STAMP, for if-unchanged in txn. It refuses a range of over 1,000 keys.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
    [
        OptionSpec.Family, OptionSpec.Consistency, OptionSpec.Prefix, new("limit", TakesValue: true),
        new("reverse", TakesValue: false), new("keys-only", TakesValue: false), new("stamp", TakesValue: false),
    ];

    public override (int Min, int Max) ArgumentCount => (0, 2);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        int limit = (int)arguments.Integer("limit", min: 1, max: int.MaxValue, absent: 0);
        var options = new ScanOptions(arguments.Family, arguments.Consistency, limit, arguments.Has("reverse"))
        {
            KeysOnly = arguments.Has("keys-only"),
        };
        (ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end) = arguments.Range(this)
            ?? throw new ShellException("BadArgument", $"needs START and END, or --prefix; usage: {Usage}");
        long rows = 0;
        StampedRows? stamped = arguments.Has("stamp") ? await context.Store.ScanWithStampAsync(new(start, end), options, cancellationToken) : null;
        if (stamped is not null && context.Output.Json?.Text("stamp", stamped.Stamp) is null) context.Output.Line($"stamp {stamped.Stamp}");
        JsonResult? json = context.Output.Json?.BeginList("rows");
        bool isEmptyRange = !end.IsEmpty && start.Span.SequenceCompareTo(end.Span) >= 0;
        if (!isEmptyRange)
        {
            await foreach (KeyValueEntry entry in stamped?.Rows.ToAsyncEnumerable() ?? context.Store.ScanAsync(start, end, options, cancellationToken))
            {
                if (json is not null)
                {
                    json.BeginItem().Bytes("key", entry.Key.Span);
                    if (!options.KeysOnly) json.Bytes("value", entry.Value.Span);
                    json.End();
                }
                else if (options.KeysOnly) context.Output.Key(entry.Key.Span);
                else context.Output.Row(entry.Key.Span, entry.Value.Span);
                rows++;
                await context.Output.FlushIfFullAsync();
            }
        }
        context.Output.EndList($"({rows} rows)");
    }
}
