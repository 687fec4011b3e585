using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>What the stop of one node means for the majorities of the groups. It has no I/O.</summary>
/// <param name="Up">The other nodes that run.</param>
/// <param name="Staying">Those of them that can be relied on after this stop.</param>
internal sealed record StopImpact(
    NodeName Node, IReadOnlyList<GroupDescriptor> Groups, IReadOnlySet<NodeName> Up, IReadOnlySet<NodeName> Staying)
{
    /// <summary>A group that needs this node only until an absent one is back; null if there is none.</summary>
    public GroupDescriptor? Endangered => Groups.FirstOrDefault(group => !HasMajority(group, Staying.Contains)
        && HasMajority(group, node => node == Node || Up.Contains(node)) && HasMajority(group, node => node != Node));

    public bool LeavesMostWithoutMajority => 2 * Groups.Count(group => !HasMajority(group, Staying.Contains)) > Groups.Count;

    /// <summary>
    /// Whether this is the last chance to save: half of the groups still have a majority, and most will have none. Afterwards a
    /// deactivation would only lose what its grain could keep until the majority is back.
    /// </summary>
    public bool EndsMajority => LeavesMostWithoutMajority
        && 2 * Groups.Count(group => HasMajority(group, node => node == Node || Up.Contains(node))) >= Groups.Count;

    /// <summary>False for a silo without replicas, because nothing is known about it.</summary>
    public bool IsDown(NodeName node) => !Up.Contains(node) && Groups.Any(group => group.Replicas.Any(place => place.Node == node));

    /// <summary>A group whose members are not known cannot be relied on.</summary>
    private static bool HasMajority(GroupDescriptor group, Func<NodeName, bool> isUp) =>
        group.Replicas.Count > 0 && group.HasMajority(isUp);
}
