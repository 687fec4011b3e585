using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Asks groups to replace this node's replicas whose rows are damaged. If damage has stopped the whole engine, that
/// holds for all replicas on disk: they go on serving, but can store no checkpoint.
/// </summary>
internal sealed class DamageReports(StoreNode node)
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    /// <summary>A replica whose digest differs asks in the same way, so leaders of earlier versions obey too.</summary>
    private static readonly ReplicaDigest Request =
        new(new Term(1), LogIndex.Zero, Digest: 0, IsReply: true, ReplicaId.None, IsOutvoted: true);

    private TimeSpan _dueAt;

    /// <summary>One caller at a time.</summary>
    public void Tick(TimeSpan now)
    {
        if (now < _dueAt) return;
        _dueAt = now + Period;
        bool isEngineDamaged = node.States.Engine?.Damage is not null;
        foreach (Replica replica in node.Replicas)
            if (replica.IsDamaged || (isEngineDamaged && !node.States.KeepsInMemory(replica.Group))) Report(replica);
    }

    private void Report(Replica replica)
    {
        // A replica that could not be opened does not know its group.
        GroupDescriptor? group = replica.Descriptor.IsUnknown ? node.Ranges.Find(replica.Group) : replica.Descriptor;
        foreach (ReplicaPlacement member in group?.Replicas ?? [])
        {
            if (member.Node == node.Name)
                replica.Deliver(replica.Id, node.Name, Request);
            else if (node.Directory.Contains(member.Node))
                node.Send(member.Node, new MessageAddress(replica.Group, replica.Id, member.Id), Request);
        }
        node.FlushLinks();
    }
}
