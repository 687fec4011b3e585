using System.ComponentModel;

namespace Orleans.Raft.Core;

/// <summary>A replica of a group and its node. The pair never changes: a replica that moves gets a new id.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Member(ReplicaId Id, NodeName Node)
{
    public override string ToString() => $"{Id}@{Node}";
}
