namespace Orleans.Raft.Core;

/// <summary>Which group a message is for, and which replicas of it send and receive it.</summary>
internal readonly record struct MessageAddress(GroupId Group, ReplicaId From, ReplicaId To);

/// <summary>
/// The header of a frame. It identifies the cluster and the sending and receiving stores. A receiver refuses a frame if
/// these are not the ids that it expects.
/// </summary>
internal readonly record struct FrameHeader(ClusterId Cluster, StoreId From, StoreId To);
