using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Lays out the text of <c>top</c>. Names and keys are escaped, so no line has a control character.</summary>
internal static class TopView
{
    private const int BarColumns = 10;

    /// <summary>The summary, and for each table an empty line and a header.</summary>
    private const int FixedLines = 5;

    private static readonly string[] s_nodeColumns = ["STATE", "OPS/S", "SHARE", "LEADERS", "REPLICAS", "SIZE"];
    private static readonly string[] s_groupColumns = ["LEADER", "OPS/S", "SHARE", "KEYS", "SIZE", "START"];

    /// <param name="limit">The most groups to show.</param>
    /// <param name="height">The most lines. If not all rows fit, each table gets at least half of them.</param>
    /// <param name="isForScreen">Whether a person reads it. A pipe's view keeps the form that scripts rely on.</param>
    public static IEnumerable<string> Lines(LoadSample sample, int limit, int height, bool isForScreen = false)
    {
        string[] keys = [.. KeyLines(sample, maxKeys: Math.Max(1, height / 5), isForScreen)];
        int room = Math.Max(2, height - FixedLines - keys.Length);
        int groups = Math.Min(limit, sample.Groups.Count);
        int nodes = Math.Min(sample.Nodes.Count, Math.Max(room / 2, room - groups));
        groups = Math.Min(groups, room - nodes);
        return
        [
            (isForScreen ? $"{sample.Time.UtcDateTime:yyyy-MM-dd}T" : "") + Summary(sample),
            "",
            .. TextTable.Lines([Heading("NODE", nodes, sample.Nodes.Count), .. s_nodeColumns],
                numbers: [2, 4, 5, 6],
                    sample.Nodes.Take(nodes).Select(node => Row(node.Node, node.Load, sample, isForScreen))),
            "",
            .. TextTable.Lines([Heading("GROUP", groups, sample.Groups.Count), .. s_groupColumns],
                numbers: [2, 4, 5], sample.Groups.Take(groups).Select(group => Row(group, sample.Load))),
            .. keys,
        ];
    }

    private static IEnumerable<string> KeyLines(LoadSample sample, int maxKeys, bool isForScreen)
    {
        if (sample.Hot is not { } hot || (hot.Keys.Count == 0 && hot.Missing.Count == 0)) return [];
        string missing = hot.Missing.Count == 0
            ? ""
            : $" (without those of {string.Join(", ", hot.Missing.Select(node => Fields.Of(node.Value)))})";
        return TextTable.LinesWithKeys(["CONFLICTS/S", "WRITES/S", "READS/S", $"KEY{missing}"],
            [.. hot.Keys.Take(maxKeys).Select(string[] (key) =>
                [$"{key.Conflicts:N0}", $"{key.Writes:N0}", $"{key.Reads:N0}", NameOf(key)])]).Prepend("");

        // The screen would cut a state's key before the part that names the grain.
        string NameOf(HotKey key) => isForScreen && StateSplits.FindGrain(key.Key.Span) is { } grain
            ? $"state of {Fields.Of(grain)}"
            : Fields.Typed(key.Key) + (key.IsCut ? "..." : "");
    }

    private static string Summary(LoadSample sample)
    {
        NodeState[] states =
            [.. sample.Nodes.Select(node => node.Node.State).Where(state => state != NodeState.Removed)];
        int up = states.Count(state => state is NodeState.Up or NodeState.Draining);
        return $"{sample.Time.UtcDateTime:HH:mm:ss}Z  {sample.Load:N0} ops/s  {up} of {states.Length} nodes up  "
            + $"{sample.Groups.Count:N0} groups"
            + (sample.GroupsWithoutLeader > 0 ? $", {sample.GroupsWithoutLeader:N0} without a leader" : "")
            + $"  {sample.Keys:N0} keys  {TextTable.Size(sample.Bytes)}";
    }

    private static string Heading(string name, int shown, int all) => shown < all ? $"{name} ({shown} of {all})" : name;

    private static string[] Row(NodeOverview node, double load, LoadSample sample, bool isForScreen) =>
    [
        Fields.Of(node.Name.Value),
        isForScreen
            ? NodesCommand.WordOf(node.State, isDown: node.State is NodeState.Suspect or NodeState.Gone)
            : NodesCommand.NameOf(node.State),
        $"{load:N0}", Bar(load, sample.Load),
        $"{node.Leaders:N0}", $"{node.Replicas:N0}", TextTable.Size(node.Bytes),
    ];

    private static string[] Row(GroupOverview group, double total) =>
    [
        group.Descriptor.Group.ToString(), group.Leader is { } leader ? Fields.Of(leader.Value) : "(none)",
        $"{group.OperationsPerSecond:N0}", Bar(group.OperationsPerSecond, total), $"{group.Keys:N0}", TextTable.Size(group.Bytes),
        Fields.Typed(group.Descriptor.Start),
    ];

    private static string Bar(double load, double total) =>
        new string('#', load > 0 ? Math.Clamp((int)Math.Round(BarColumns * load / total), 0, BarColumns) : 0)
            .PadRight(BarColumns, '.');
}
