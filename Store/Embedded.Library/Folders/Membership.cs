using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Embedded;

/// <summary>The nodes that a cluster had when it ran last, according to the records in the nodes' folders. A node that
/// was down for a while has an older record than the others.</summary>
internal sealed class Membership
{
    private readonly OpenedNode[] _holders;

    /// <param name="holders">The nodes whose records are read: at least one, all from the same cluster.</param>
    public Membership(OpenedNode[] holders)
    {
        // Ignore the folders of nodes that a recovery expelled, even if they are the majority. Their records predate
        // that recovery.
        var expelled = holders.SelectMany(holder => holder.Record!.Expelled).Select(node => node.Store).ToHashSet();
        _holders = holders = Array.FindAll(holders, holder => !expelled.Contains(holder.Storage.StoreId));
        if (holders.Length == 0)
            throw new FormationException("The nodes' folders come from different recoveries of one store. Keep the " +
                "folders of one recovery, and move the others away.");
        Latest = holders.Select(holder => holder.Record!).MaxBy(record => record.Meta?.ConfigVersion ?? 0)!;
        Nodes = [.. holders.SelectMany(holder => holder.Record!.Members).Select(member => member.Name).Distinct()
            .Where(IsMember).Order()];
    }

    /// <summary>The record with the latest configuration of the meta group.</summary>
    public FormationRecord Latest { get; }

    public IReadOnlyList<NodeName> Nodes { get; }

    /// <summary>Whether a node with this store is a member of the cluster.</summary>
    public bool Has(FormationNode node) => Nodes.Contains(node.Name)
        && HoldersFor(node.Name).Any(holder => holder.Record!.Members.Contains(node));

    private bool IsMember(NodeName node)
    {
        OpenedNode[] holders = HoldersFor(node);
        FormationNode[] known =
            [.. holders.SelectMany(holder => holder.Record!.Members).Where(member => member.Name == node)];
        // Every record initially lists all founding nodes, so a founding node that is missing from any record has left
        // the cluster. It may have rejoined later with a different store.
        return known.Length == holders.Length || known.Any(member => !Latest.Nodes.Contains(member));
    }

    /// <summary>
    /// The nodes whose records decide whether the given node is a member. The node's own record dates from its last
    /// run, so it is used only if no other record exists.
    /// </summary>
    private OpenedNode[] HoldersFor(NodeName node)
    {
        OpenedNode[] others = [.. _holders.Where(holder =>
            !holder.Record!.Members.Contains(new FormationNode(node, holder.Storage.StoreId)))];
        return others.Length > 0 ? others : _holders;
    }
}
