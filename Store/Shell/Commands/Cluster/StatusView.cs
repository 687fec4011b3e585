using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>The start of <c>status</c> on a terminal: the page's verdict, the nodes and groups, and every problem.</summary>
internal static class StatusView
{
    private const int MostGroups = 8;
    private const int MostSecondsBehind = 60;
    private const string Unread = "All groups have a leader, but the records of backups and of a standby cannot be read: see `backups`.";

    /// <param name="nodes">Null if the controller has not answered.</param>
    /// <param name="backups">Null if they could not be read.</param>
    public static void Print(ShellOutput output, ClusterStatus status, IReadOnlyList<NodeOverview>? nodes, BackupRoles? backups, DateTimeOffset now)
    {
        var cluster = new ClusterPicture(status, Groups: null, nodes, backups?.Schedule) { Standby = backups?.Standby, Retirement = backups?.Retirement };
        (string level, string text) = ClusterVerdict.Of(cluster, backups?.Lineage ?? FindDelay(cluster, now), now);
        if (backups is null && level == "good") (level, text) = ("warning", Unread);
        output.Text(text, level switch { "good" => OutputStyle.Good, "warning" => OutputStyle.Warning, _ => OutputStyle.Bad });
        foreach (string line in (string[])["", .. NodeTable(cluster), "", .. GroupTable(status), ""]) output.Text(line);
        foreach (string problem in Problems(status)) output.Text(problem, OutputStyle.Warning);
    }

    /// <summary>A silo compares the delay with its settings, which a client does not know.</summary>
    private static string? FindDelay(ClusterPicture cluster, DateTimeOffset now) =>
        (cluster.Standby?.SecondsBehind(now) ?? (cluster.Backups is { Log: not null, Failure: null } shipped ? shipped.SecondsAtRisk(now) : null))
            is > MostSecondsBehind and var seconds ? $"{seconds} s of writes are at risk" : null;

    private static IEnumerable<string> NodeTable(ClusterPicture cluster) => TextTable.Lines(
        ["NODE", "STATE", "LEADERS", "REPLICAS", "DISK FREE", "MEMORY", "VERSION"], numbers: [2, 3, 4, 5],
        cluster.Status.Nodes.OrderBy(node => node.IsUp).Select(node => new[]
        {
            node.Silo is null ? node.Node.Value : $"{node.Node} on {node.Silo}",
            NodesCommand.WordOf(cluster.Nodes?.FirstOrDefault(one => one.Name == node.Node)?.State ?? NodeState.Up,
                !node.IsUp),
            $"{cluster.Status.Groups.Count(group => group.Leader == node.Node)}", $"{cluster.CountReplicas(node.Node)}",
            node.Health?.DiskFreeBytes is { } free ? TextTable.Size(free) : "-", MemoryOf(node),
            node.Health?.Version ?? "-",
        }));

    private static string MemoryOf(NodeStatus node) => node.Health is { MemoryLimitBytes: { } limit, MemoryRoomBytes: { } room }
        ? $"{TextTable.Size(limit - room)} of {TextTable.Size(limit)}"
        : node.IsUp ? TextTable.Size(node.MemoryBytes) : "-";

    private static IEnumerable<string> GroupTable(ClusterStatus status)
    {
        var running = status.Replicas.Where(replica => replica.Role is not ("failed" or "starting")).ToLookup(replica => replica.Group);
        return TextTable.Lines(
            [status.Groups.Count > MostGroups ? $"GROUP ({MostGroups} of {status.Groups.Count})" : "GROUP", "LEADER", "REPLICAS UP", "START"],
            numbers: [2], status.Groups.OrderBy(group => (group.Leader is not null, running[group.Group].Count())).Take(MostGroups)
                .Select(group => new[]
                {
                    $"{group.Group}", group.Leader?.Value ?? "(none)", $"{running[group.Group].Count()}", Fields.Typed(group.Start),
                }));
    }

    private static IEnumerable<string> Problems(ClusterStatus status) =>
    [
        .. status.Nodes.SelectMany(node => new[] { node.Problem, node.Health?.Notice }.OfType<string>(), (node, text) => $"{node.Node}: {text}"),
        .. status.Replicas.Where(replica => replica.Reason is not null).GroupBy(replica => (replica.Node, replica.Reason),
            (same, replicas) => $"{string.Join(", ", replicas.Select(replica => replica.Group))} on {same.Node}: {same.Reason}"),
        .. status.Jobs.Where(job => job.IsFailing).DistinctBy(job => job.Name).Select(job => $"The job {job.Name} fails on {job.Silo}: {job.LastError}"),
    ];
}
