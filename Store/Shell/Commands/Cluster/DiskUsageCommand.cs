using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

internal sealed class DiskUsageCommand : ShellCommand
{
    private const int DefaultLimit = 20;
    private const int DefaultSeconds = 30;
    private const int NodesPerTable = 5;

    public override string Name => "du";

    public override string Usage => "du [PREFIX] [--limit N] [--seconds N]";

    public override string Summary => "Shows what takes up the space: by prefix, and in each node's directory.";

    public override string Details => $"""
        Lists the {DefaultLimit} largest prefixes below PREFIX, or --limit of them.
        A prefix ends with the next slash or colon. Its size is that of its keys and values, without their replicas.
        Without PREFIX it also divides each node's directory into parts. DATA is their size before compression.
        The nodes read their own rows, while writes continue. After {DefaultSeconds} s, or --seconds, they skip
        the rows that only the list of prefixes needs, and the list says how many bytes were not read.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("limit", TakesValue: true), new("seconds", TakesValue: true)];

    public override (int Min, int Max) ArgumentCount => (0, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        int limit = (int)arguments.Integer("limit", min: 1, max: UsageSurvey.MaxPrefixes, absent: DefaultLimit);
        TimeSpan time = arguments.Seconds("seconds", min: 0, max: 86_400, absent: DefaultSeconds);
        byte[] prefix = arguments.Count == 0 ? [] : arguments[0].Bytes.ToArray();
        StoreUsage usage = await new UsageSurvey(
            context.RequireClient().Connection, context.GetStatusAsync, context.Options.TimeProvider)
        {
            Prefix = prefix,
            Limit = limit,
            ReadingTime = time,
        }.RunAsync(cancellationToken);
        if (context.Output.Json is { } json) Describe(json, usage);
        else foreach (string line in LinesOf(usage, prefix.Length)) context.Output.Line(line);
    }

    private static void Describe(JsonResult json, StoreUsage usage)
    {
        json.Number("bytes", usage.Bytes)
            .List("prefixes", usage.Prefixes, rows =>
                json.Bytes("prefix", rows.Prefix.Span).Number("keys", rows.Keys).Number("bytes", rows.Bytes))
            .Number("otherKeys", usage.Others.Keys).Number("otherBytes", usage.Others.Bytes)
            .Number("unreadBytes", usage.UnreadBytes).List("data", usage.Data, DescribePart)
            .List("nodes", usage.Nodes, node => json.Text("node", node.Node.Value).Number("bytes", node.Bytes)
                .List("parts", node.Parts, DescribePart))
            .Texts("missing", usage.Missing);

        void DescribePart(UsagePart part) => json.Text("name", part.Name).Number("bytes", part.Bytes);
    }

    private static List<string> LinesOf(StoreUsage usage, int givenBytes)
    {
        List<string[]> rows = [.. usage.Prefixes.Select(one => Row(one.Bytes, one.Keys,
            one.Prefix.Length > givenBytes ? Fields.Typed(one.Prefix) : "(keys without a further / or :)"))];
        if (usage.Others.Keys > 0) rows.Add(Row(usage.Others.Bytes, usage.Others.Keys, "(smaller prefixes)"));
        if (usage.UnreadBytes > 0) rows.Add(Row(usage.UnreadBytes, null, "(not read; give more --seconds)"));
        long? keys = usage.UnreadBytes > 0 ? null : usage.Prefixes.Sum(one => one.Keys) + usage.Others.Keys;
        List<string> lines =
            [.. TextTable.LinesWithKeys(["SIZE", "KEYS", "PREFIX"], [.. rows, Row(usage.Bytes, keys, "(total)")])];
        foreach (NodeUsage[] nodes in usage.Nodes.Chunk(NodesPerTable)) lines.AddRange(["", .. PartsOf(usage, nodes)]);
        if (usage.Nodes.Count > 0)
            lines.Add("A node's total is exact. Its parts for data and \"reclaimable\" are estimated from DATA.");
        if (usage.Missing.Count > 0)
            lines.Add(ScreenText.Escape($"The figures lack {string.Join(", ", usage.Missing)}, which did not answer."));
        return lines;

        static string[] Row(long bytes, long? keys, string name) => [TextTable.Size(bytes), $"{keys:N0}", name];
    }

    private static IEnumerable<string> PartsOf(StoreUsage usage, NodeUsage[] nodes) => TextTable.Lines(
        ["PART", "DATA", .. nodes.Select(node => Fields.Of(node.Node.Value))],
        numbers: [.. Enumerable.Range(1, nodes.Length + 1)],
        [
            .. nodes[0].Parts.Select(string[] (part, position) =>
            [
                part.Name, position < usage.Data.Count ? TextTable.Size(usage.Data[position].Bytes) : "",
                .. nodes.Select(node => TextTable.Size(node.Parts[position].Bytes)),
            ]),
            ["total", TextTable.Size(usage.Bytes), .. nodes.Select(node => TextTable.Size(node.Bytes))],
        ]);
}
