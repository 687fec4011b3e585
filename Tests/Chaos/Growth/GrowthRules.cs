using System.Globalization;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Growth;

/// <summary>The conditions that a growth run must meet.</summary>
public static class GrowthRules
{
    /// <summary>The maximum ratio between the bytes on the fullest node and the bytes on the emptiest node.</summary>
    public const double MostUneven = 1.3;

    /// <summary>
    /// The maximum ratio between the p99 latency while groups or replicas move and the p99 latency at rest.
    /// </summary>
    public const double MostSlowed = 5;

    /// <summary>With fewer requests, the p99 of a phase is meaningless.</summary>
    public const long LeastRequests = 500;

    /// <summary>
    /// Describes how leaders or bytes are spread unevenly over the nodes that hold replicas; null if they are even. A
    /// difference of one leader counts as even.
    /// </summary>
    public static string? FindUnevenness(IReadOnlyList<NodeOverview> nodes, int expected)
    {
        NodeOverview[] up = [.. nodes.Where(node => node.State == NodeState.Up)];
        if (up.Length != expected) return $"{up.Length} nodes are up, not {expected}";
        long least = up.Min(node => node.Bytes), most = up.Max(node => node.Bytes);
        if (most > least * MostUneven)
            return string.Create(CultureInfo.InvariantCulture, $"nodes hold {least} to {most} bytes");
        int fewest = up.Min(node => node.Leaders), highest = up.Max(node => node.Leaders);
        return highest > fewest + 1 && highest > fewest * MostUneven
            ? string.Create(CultureInfo.InvariantCulture, $"nodes lead {fewest} to {highest} groups")
            : null;
    }

    /// <summary>The two neighbouring groups with the fewest bytes together.</summary>
    /// <param name="groups">In key order, at least two.</param>
    public static (GroupId Left, GroupId Right) FindSmallestNeighbours(IReadOnlyList<GroupOverview> groups)
    {
        (GroupOverview left, GroupOverview right) =
            groups.Zip(groups.Skip(1)).MinBy(pair => pair.First.Bytes + pair.Second.Bytes);
        return (left.Descriptor.Group, right.Descriptor.Group);
    }

    /// <summary>
    /// Returns a problem if moving groups or replicas slowed requests too much, or if there were too few requests to
    /// tell. Otherwise returns null.
    /// </summary>
    public static string? FindSlowness(double restMilliseconds, double movingMilliseconds, long restRequests,
        long movingRequests)
    {
        if (Math.Min(restRequests, movingRequests) < LeastRequests)
            return $"{restRequests} requests at rest and {movingRequests} while things moved are too few to compare";
        return movingMilliseconds > restMilliseconds * MostSlowed
            ? string.Create(CultureInfo.InvariantCulture, $"p99 while things moved is {movingMilliseconds:0.0} ms, more "
                + $"than {MostSlowed} times the {restMilliseconds:0.0} ms at rest")
            : null;
    }
}
