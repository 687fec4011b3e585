using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

internal static class NodeViews
{
    /// <summary>Captures a node's current view of itself and its replicas.</summary>
    public static NodeView Of(StoreNode node) => new(node.Name, node.GetStatus(),
        [.. node.Replicas.Select(replica => new ReplicaView(replica.Status, replica.Descriptor, replica.Leader))]);
}
