using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>Reaching a controller on a node that joined while this one was away. An introduced node is no member here:
/// it only gets reports and may answer them.</content>
internal sealed partial class NodeControl
{
    private volatile IReadOnlyList<FormationNode> _introduced = [];

    /// <summary>Takes the answer to a report from a node that was only introduced; false for anything else.</summary>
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

    private void ReportToIntroduced(NodeName to, NodeReport report)
    {
        foreach (FormationNode node in _introduced)
            if (node.Name == to && node.Store != _host.Directory.StoreOf(to)) Send(to, node.Store, report);
    }

    private void TakeReport(NodeName from, NodeReport report)
    {
        if (MetaTerm is null && from != Name && report.Level >= FeatureLevel.Versions)
        {
            GroupDescriptor meta = KnownMeta;
            // Every node knows those that formed the cluster.
            FormationNode[] joined = [.. _host.Directory.Nodes.Except(Formation.Nodes)
                .Where(node => meta.Replicas.Any(replica => replica.Node == node.Name))];
            if (joined.Length > 0) Send(from, new Introduction(joined));
        }
        Controller.Receive(from, report);
    }
}
