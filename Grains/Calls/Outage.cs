using System.Collections.Concurrent;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>What this silo has last heard from the node of another silo.</summary>
/// <param name="HeardAt">Changes with the node's next frame.</param>
/// <param name="IsOverdue">Whether the node has been unheard for longer than this silo waits at present.</param>
internal readonly record struct LastContact(NodeName Node, TimeSpan HeardAt, bool IsOverdue);

/// <summary>One period in which this silo is cut off from the others. Thread-safe.</summary>
/// <param name="heardAt">The nodes that were overdue when the outage was noticed.</param>
internal sealed class Outage(Dictionary<NodeName, TimeSpan> heardAt)
{
    /// <summary>The clients that have been sent away.</summary>
    public ConcurrentDictionary<GrainId, bool> Told { get; } = new();

    /// <summary>
    /// The present outage, or null if there is none. The last one continues until its nodes are heard again, even if a
    /// stall has lengthened this silo's time limits, so that they are no longer overdue.
    /// </summary>
    /// <param name="all">The number of nodes, including this silo's.</param>
    /// <param name="led">
    /// This silo's groups that have a leader. An idle leader keeps its role without a majority, so that is checked too.
    /// </param>
    public static Outage? Find(Outage? last, int all, LastContact[] others, IEnumerable<GroupDescriptor> led)
    {
        if (last is not null && IsCutOff(all, others.Where(last.Includes), led)) return last;
        LastContact[] overdue = [.. others.Where(other => other.IsOverdue)];
        return IsCutOff(all, overdue, led) ? new(overdue.ToDictionary(one => one.Node, one => one.HeardAt)) : null;
    }

    private bool Includes(LastContact contact) =>
        heardAt.TryGetValue(contact.Node, out TimeSpan at) && at == contact.HeardAt;

    /// <summary>A silo that hears a minority may still serve, if the missing nodes hold none of its groups.</summary>
    private static bool IsCutOff(int all, IEnumerable<LastContact> contacts, IEnumerable<GroupDescriptor> led)
    {
        HashSet<NodeName> unheard = [.. contacts.Select(contact => contact.Node)];
        // One silo alone cannot serve instead of this one.
        return unheard.Count > 1 && (unheard.Count == all - 1
            || (2 * unheard.Count >= all && !led.Any(group => group.HasMajority(node => !unheard.Contains(node)))));
    }
}
