using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>
/// Lets this node reach a controller that runs on a node which joined while this node was away. A known member
/// introduces the new node. Being introduced does not make it a member: this node only sends it reports and accepts its
/// answers. If there is no controller, or no known member runs, <see cref="MissedJoins"/> helps instead.
/// </content>
internal sealed partial class NodeControl
{
    private volatile IReadOnlyList<FormationNode> _introduced = [];

    /// <summary>
    /// Handles an introduced node's answer to a report. Returns false for any other message or sender.
    /// </summary>
    public bool TryTakeFromIntroduced(StoreId from, ControlMessage message)
    {
        if (message is not (Orders or Redirect or Introduction)) return false;
        foreach (FormationNode node in _introduced)
        {
            if (node.Store != from) continue;
            Take(node.Name, message);
            return true;
        }
        return false;
    }

    /// <summary>Makes the sender a member if <see cref="MissedJoins"/> accepts it.</summary>
    public bool TryTakeNewcomer(in FrameHeader header, Newcomer newcomer)
    {
        GroupDescriptor meta = KnownMeta;
        lock (_lock)
        {
            // A map may have arrived since the line above.
            if (_groups.GetValueOrDefault(GroupId.Meta) is { } mapped && mapped.ConfigVersion > meta.ConfigVersion) meta = mapped;
            if (!_host.MissedJoins.TryAccept(header, newcomer, Formation, meta)) return false;
            _members = newcomer.AddTo(_members ?? _host.Directory.Nodes, header.From);
        }
        RecordIfNews();
        return true;
    }

    private void ReportToIntroduced(NodeName to, NodeReport report)
    {
        foreach (FormationNode node in _introduced)
            if (node.Name == to && node.Store != _host.Directory.StoreOf(to)) Send(to, node.Store, report);
    }

    private void TakeReport(NodeName from, NodeReport report)
    {
        if (MetaTerm is null && from != Name)
        {
            GroupDescriptor meta = KnownMeta;
            // Introduce only nodes that joined later, since every node knows the cluster's original nodes.
            FormationNode[] joined = [.. _host.Directory.Nodes.Except(Formation.Nodes)
                .Where(node => meta.Replicas.Any(replica => replica.Node == node.Name))];
            if (joined.Length > 0) Send(from, new Introduction(joined));
        }
        Controller.Receive(from, report);
    }
}
