using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Decides whether a node that has no data may join the cluster.</summary>
/// <param name="refills">See <see cref="SelfRepairOptions.RefillsEmptyDisks"/>.</param>
internal sealed class NodeAdmission(MetaRegistry registry, bool refills, FaultPoints faults)
{
    /// <summary>
    /// Whether the node has the name of a member whose disk must now be given up. The groups then remove that disk's
    /// replicas, and only afterwards is the new disk admitted.
    /// </summary>
    public bool ReplacesDisk(FormationNode joining, TimeSpan now) => refills
        && registry.Nodes.GetValueOrDefault(joining.Name) is { Row: { Intent: not NodeIntent.Removed } row }
        && row.Store != joining.Store && WhyDiskIsKept(joining.Name, now) is null;

    /// <summary>Why the node cannot be admitted now; null if it can.</summary>
    public string? RefusalOf(FormationNode joining, TimeSpan now)
    {
        (NodeName name, StoreId store) = joining;
        if (registry.Nodes.Values.FirstOrDefault(n => n.Row.Store == store && n.Row.Name != name) is { } other)
            return $"its data directory is that of {other.Row.Name}: give each node a directory of its own.";
        if (!registry.Nodes.TryGetValue(name, out NodeEntry? known)) return null;
        if (known.Row.Store == store)
        {
            return known.Row.Intent == NodeIntent.Removed
                ? $"{name} was removed from the cluster, and its data with it. Start it with an empty data directory."
                : null;
        }
        if (known.Row.Intent != NodeIntent.Removed || faults.Has(FaultPoint.ReplacedNodeRefused))
        {
            return refills
                ? $"{name} has an empty data directory, but {WhyDiskIsKept(name, now) ?? "its old one still counts"}."
                : $"{name} has an empty or foreign data directory (store {store}); the cluster knows it with store "
                    + $"{known.Row.Store}. It must not vote without its earlier data. Put its data directory back, "
                    + $"or, if that is lost, run 'node replace {name}' and start it again.";
        }
        if (!registry.CoversAllKeys())
            return "a group that was just split off has not reported yet, and may have a replica there.";
        GroupDescriptor? left = registry.Groups.Values.Select(g => g.Descriptor)
            .FirstOrDefault(g => g.Replicas.Any(r => r.Node == name));
        return left is null || faults.Has(FaultPoint.NeededDiskReplaced)
            ? null
            : $"{left.Group} and perhaps others still have a replica on the {name} that was removed. It joins when "
                + "they are replaced.";
    }

    private string? WhyDiskIsKept(NodeName name, TimeSpan now)
    {
        if (registry.Reports(name, now)) return "a node of that name was up with its data a moment ago";
        if (registry.IsListening(now) || !registry.CoversAllKeys()) return "not all nodes and groups have reported yet";
        if (faults.Has(FaultPoint.NeededDiskReplaced)) return null;
        return registry.FindWithoutMajority(name, now) is { } group
            ? $"{group.Group} has no majority without this node's data. Restore it, start the other nodes of "
                + $"{group.Group}, or see 'help recover'"
            : null;
    }
}
