using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary><c>groups</c>, <c>nodes</c> and <c>balance status</c> on a terminal: a verdict, and then a table.</summary>
internal static class ScalingViews
{
    private const int MaxDecisions = 12;

    /// <summary>Below so many operations per second, an uneven load is not worth a warning.</summary>
    private const double BusyLoad = 1000;

    public static void PrintGroups(ShellOutput output, IReadOnlyList<GroupOverview> groups)
    {
        double load = groups.Sum(group => group.OperationsPerSecond);
        int leaderless = groups.Count(group => group.Leader is null), changing = groups.Count(group => group.Operation is not null);
        string totals = $"{Counted(groups.Count, "group")}, {TextTable.Size(groups.Sum(group => group.Bytes))}, {load:0} operations per second.";
        if (leaderless > 0) output.Text($"No leader is known for {leaderless} of {totals} See `status`.", OutputStyle.Bad);
        else if (groups.Count > 2 && load >= BusyLoad && groups.MaxBy(group => group.OperationsPerSecond) is { } top && top.OperationsPerSecond > load / 2)
            output.Text($"{top.Descriptor.Group} takes {top.OperationsPerSecond / load:0%} of the load: {totals} See `balance status`.", OutputStyle.Warning);
        else output.Text($"All groups have a leader{(changing > 0 ? $", with {Counted(changing, "change")} under way" : "")}: {totals}", OutputStyle.Good);
        Print(output, ["GROUP", "START", "KEYS", "SIZE", "OPS/S", "LEADER", "REPLICAS"], numbers: [2, 3, 4], groups.Select(group => new[]
        {
            $"{group.Descriptor.Group}", Fields.Typed(group.Descriptor.Start), $"{group.Keys}", TextTable.Size(group.Bytes),
            $"{group.OperationsPerSecond:0}", group.Leader?.Value ?? "(none)", string.Join(',', group.Descriptor.Replicas.Select(ListGroupsCommand.Describe)),
        }));
        foreach (GroupOverview group in groups.Where(group => group.Operation is not null)) output.Text($"{group.Descriptor.Group}: {group.Operation}");
    }

    /// <remarks>A node's load is that of the groups that it leads.</remarks>
    /// <param name="down">The nodes that have not answered the request for their status.</param>
    public static void PrintNodes(
        ShellOutput output, IReadOnlyList<NodeOverview> nodes, IReadOnlyList<GroupOverview> groups,
            HashSet<NodeName> down)
    {
        var led = groups.ToLookup(group => group.Leader, group => group.OperationsPerSecond);
        NodeOverview[] up = [.. nodes.Where(node => node.State == NodeState.Up && !down.Contains(node.Name))];
        NodeOverview[] absent = [.. nodes.Where(node => node.State is NodeState.Suspect or NodeState.Gone
            || (node.State != NodeState.Removed && down.Contains(node.Name)))];
        double load = groups.Sum(group => group.OperationsPerSecond);
        string totals = $"{up.Length} of {Counted(nodes.Count(node => node.State != NodeState.Removed), "node")} up and in use";
        if (absent.Length > 0) output.Text($"{totals}. Not reporting: {string.Join(", ", absent.Select(node => node.Name))}. See `status`.", OutputStyle.Bad);
        else if (load >= BusyLoad && up.MaxBy(node => led[node.Name].Sum()) is { } top && led[top.Name].Sum() > 2 * load / up.Length)
            output.Text($"{totals}, but {top.Name} leads {led[top.Name].Sum() / load:0%} of the load. See `balance status`.", OutputStyle.Warning);
        else output.Text($"{totals}, with {load:0} operations per second.", OutputStyle.Good);
        Print(output, ["NODE", "STATE", "LEADERS", "REPLICAS", "SIZE", "OPS/S", "ZONE"], numbers: [2, 3, 4, 5], nodes.Select(node => new[]
        {
            node.Name.Value, NodesCommand.WordOf(node.State, down.Contains(node.Name)), $"{node.Leaders}",
                $"{node.Replicas}",
            TextTable.Size(node.Bytes), $"{led[node.Name].Sum():0}", node.Zone is "" ? "-" : node.Zone,
        }));
        foreach (NodeOverview node in nodes.Where(node => node.Problem is not null)) output.Text($"{node.Name}: {node.Problem}", OutputStyle.Warning);
    }

    public static void PrintBalance(ShellOutput output, BalanceOverview balance)
    {
        int notices = balance.Recent.Count - (balance.Ages?.Count ?? balance.Recent.Count), decisions = balance.Recent.Count - notices;
        string work = balance.UnderWay.Count == 0 ? "nothing is under way" : $"{Counted(balance.UnderWay.Count, "change")} under way";
        output.Text(balance.IsOn ? $"Balancing is on: {work}." : $"Balancing is off: {work}. `balance on` resumes it.",
            balance.IsOn && notices == 0 ? OutputStyle.Good : OutputStyle.Warning);
        foreach (string notice in balance.Recent.Take(notices)) output.Text(notice, OutputStyle.Warning);
        if (balance.UnderWay.Count + decisions == 0) return;
        // A table would cut the reasons short.
        output.Text("");
        output.Text($"{"WHEN",-12}STEP");
        foreach (string step in balance.UnderWay) output.Text($"{"now",-12}{step}");
        foreach ((int i, string step) in balance.Recent.Skip(notices).Take(MaxDecisions).Index()) output.Text($"{Ago(balance.Ages?[i]),-12}{step}");
        if (decisions > MaxDecisions) output.Text($"`balance status --json` also has {Counted(decisions - MaxDecisions, "earlier step")}.", OutputStyle.Muted);
    }

    private static void Print(ShellOutput output, string[] header, int[] numbers, IEnumerable<string[]> rows)
    {
        foreach (string line in TextTable.Lines(header, numbers, rows).Prepend("")) output.Text(line);
    }

    private static string Counted(int count, string noun) => count == 1 ? $"1 {noun}" : $"{count} {noun}s";

    private static string Ago(TimeSpan? age) => age switch
    {
        null => "earlier",
        { TotalMinutes: < 2 } time => $"{(long)time.TotalSeconds} s ago",
        { TotalHours: < 2 } time => $"{(long)time.TotalMinutes} min ago",
        { } time => $"{(long)time.TotalHours} h ago",
    };
}
