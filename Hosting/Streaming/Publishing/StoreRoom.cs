using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>Tells how much more the store can take at a key.</summary>
internal class StoreRoom(IClusterAdministration? administration)
{
    /// <returns>The bytes that the fullest node with the key has left; null if no such node can tell.</returns>
    public virtual async Task<long?> MeasureAsync(ReadOnlyMemory<byte> key, CancellationToken token) =>
        administration is null ? null : In(await administration.GetStatusAsync(token), key);

    public static long? In(ClusterStatus status, ReadOnlyMemory<byte> key) =>
        (from owner in status.Groups
         where new KeyRange(owner.Start, owner.End).Contains(key.Span)
         join replica in status.Replicas on owner.Group equals replica.Group
         join node in status.Nodes on replica.Node equals node.Node
         from room in RoomsOf(node.Health)
         select room).Min();

    private static long?[] RoomsOf(NodeHealth? node) =>
        [node?.DiskFreeBytes - node?.DiskReserveBytes, node?.Engine is null ? node?.MemoryRoomBytes : null];
}
