namespace Orleans.Raft.KeyValue;

/// <summary>The replicas that a group should have, and those that answered.</summary>
public sealed record GroupReplicas(GroupDescriptor Descriptor, IReadOnlyList<ReplicaStatus> Replicas);
