using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Embedded;

/// <summary>The nodes that a cluster had when it ran last, according to the records in the nodes' folders. A node that
/// was down for a while has an older record than the others.</summary>
internal sealed class Membership
{
    private readonly OpenedNode[] _witnesses;

    /// <param name="witnesses">The nodes whose records are read: at least one, all from the same cluster.</param>
    public Membership(OpenedNode[] witnesses)
    {
        // Ignore the folders of expelled nodes, however many there are: their records predate the recovery.
        var expelled = witnesses.SelectMany(witness => witness.Record!.Expelled).Select(node => node.Store).ToHashSet();
        _witnesses = witnesses = Array.FindAll(witnesses, witness => !expelled.Contains(witness.Storage.StoreId));
        if (witnesses.Length == 0)
            throw new FormationException("The nodes' folders come from different recoveries of one store. Keep the " +
                "folders of one recovery, and move the others away.");
        Latest = witnesses.Select(witness => witness.Record!).MaxBy(record => record.Meta?.ConfigVersion ?? 0)!;
        Nodes = [.. witnesses.SelectMany(witness => witness.Record!.Members).Select(member => member.Name).Distinct()
            .Where(IsMember).Order()];
    }

    /// <summary>The record with the latest configuration of the meta group.</summary>
    public FormationRecord Latest { get; }

    public IReadOnlyList<NodeName> Nodes { get; }

    /// <summary>Whether a node with this store is a member of the cluster.</summary>
    public bool Has(FormationNode node) => Nodes.Contains(node.Name)
        && WitnessesFor(node.Name).Any(witness => witness.Record!.Members.Contains(node));

    private bool IsMember(NodeName node)
    {
        OpenedNode[] witnesses = WitnessesFor(node);
        FormationNode[] known =
            [.. witnesses.SelectMany(witness => witness.Record!.Members).Where(member => member.Name == node)];
        // Every record began with the nodes that formed the cluster. If such a node is missing in a record, it has left
        // the cluster. It may have come back later with another store.
        return known.Length == witnesses.Length || known.Any(member => !Latest.Nodes.Contains(member));
    }

    /// <summary>The records that tell whether a node is a member. A node's own record only says what was true when the
    /// node ran last, so it counts only if there is no other.</summary>
    private OpenedNode[] WitnessesFor(NodeName node)
    {
        OpenedNode[] others = [.. _witnesses.Where(witness =>
            !witness.Record!.Members.Contains(new FormationNode(node, witness.Storage.StoreId)))];
        return others.Length > 0 ? others : _witnesses;
    }
}
