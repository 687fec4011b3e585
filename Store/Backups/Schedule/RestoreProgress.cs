using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>The two steps of a restore at the start or a standby's first load, as they appear in a silo's status.</summary>
internal static class RestoreProgress
{
    public const string Checking = "restore-check";
    public const string Loading = "restore";

    /// <summary>Null if no silo is at either step.</summary>
    public static string? Describe(ClusterStatus status) =>
        status.Nodes.SelectMany(node => node.Health?.Work ?? []).FirstOrDefault(work => work.What is Checking or Loading) is { } step
            ? string.Join("; ", status.Nodes.Where(node => node.Problem is not null)
                .Select(node => $"{node.Node}: {node.Problem!.TrimEnd('.')}").Take(1).Prepend(Describe(step)))
            : null;

    private static string Describe(WorkProgress step) => string.Create(CultureInfo.InvariantCulture,
        $"the restore has {(step.What == Checking ? "checked" : "loaded")} {(int)(100 * step.Share)} % of the backup")
        + (step.Left is { } left ? $", and needs about {(long)left.TotalSeconds} s for the rest" : "");
}
