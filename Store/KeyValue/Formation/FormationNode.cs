using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>A node of the cluster and the disk that it joined with.</summary>
internal readonly record struct FormationNode(NodeName Name, StoreId Store);
