using Orleans.Raft.Core;

namespace Orleans.Raft.Silo;

/// <summary>The nodes of a new cluster, and whether this silo joins an existing one.</summary>
/// <param name="FormsWithAllSlots">Whether all slots form the cluster, because no nodes were named.</param>
/// <param name="FindsNodes">Whether the seeds decide who forms the cluster, as in an application.</param>
/// <param name="HasDefaultNodes">Whether seeds are used and the nodes are only the default, which a store may not
/// match.</param>
internal sealed record FormationSettings(
    IReadOnlyList<NodeName> Nodes, bool Joins, bool FormsWithAllSlots, bool FindsNodes, bool HasDefaultNodes)
{
    public static FormationSettings Of(OrleansRaftSiloOptions shared, ProgramOptions own, IReadOnlyList<Slot>? slots)
    {
        string[] nodes = shared.NodeNames ?? slots?.Select(slot => slot.Name.Value).ToArray()
            ?? ["silo-1", "silo-2", "silo-3"];
        bool isOneOfThem = nodes.Any(node => node == shared.Name);
        bool hasDefaultNodes = shared is { Seeds: not null, Nodes: null };
        // These silos form or join a cluster of the default nodes, also with seeds.
        bool usesDefaultNodes = shared.FirstSilos is null && (own.AutoJoin || isOneOfThem);
        return new([.. nodes.Select(node => new NodeName(node))],
            Joins: own.Join || (own.AutoJoin && slots is null && !isOneOfThem),
            FormsWithAllSlots: slots is not null && shared.Nodes is null,
            FindsNodes: hasDefaultNodes && !own.Join && !usesDefaultNodes,
            hasDefaultNodes);
    }
}
