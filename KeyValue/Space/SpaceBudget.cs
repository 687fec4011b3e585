using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// How much of a disk must stay free. Deleted rows leave the disk only with their group's next snapshot, and the shared
/// log shrinks only when all groups in it have taken one. So the reserve lets every replica take a snapshot, one after
/// the other, while the log goes on.
/// </summary>
internal sealed class SpaceBudget
{
    private const long MostMarginBytes = 128 << 20;

    private readonly StorageSpace _space;
    private readonly int _nodes;

    /// <param name="nodes">How many nodes like this one share the disk.</param>
    public SpaceBudget(StorageSpace space, IReadOnlyList<ReplicaSpace> replicas, int nodes)
    {
        _space = space;
        _nodes = nodes;
        // A second large snapshot may come at any time: from a leader, or by a split.
        long snapshots = Math.Max(2, nodes) * replicas.Select(replica => replica.StateBytes).DefaultIfEmpty().Max();
        long growth = replicas.Sum(replica => replica.GrowthBytes);
        ReserveBytes = snapshots + (nodes * (growth + space.LogReserveBytes)) + MarginBytes;
        IsTight = RoomBytes < MarginBytes + (nodes * replicas.Sum(replica => replica.StateBytes));
    }

    public long FreeBytes => _space.FreeBytes;

    public long ReserveBytes { get; }

    /// <summary>The space that writes may still use; negative if they must be refused.</summary>
    public long RoomBytes => FreeBytes - ReserveBytes;

    /// <summary>Whether the snapshots of all replicas would not fit at the same time.</summary>
    public bool IsTight { get; }

    /// <summary>
    /// Extra space for deletes, and for the writes that are accepted before the leaders hear of a shortage.
    /// </summary>
    private long MarginBytes => Math.Min(MostMarginBytes, _space.TotalBytes / 10);

    /// <summary>Whether a replica should take a snapshot now, and the log would have room beside it.</summary>
    public bool WantsSnapshot(ReplicaSpace replica) =>
        (replica.IsDue || (RoomBytes < MarginBytes && replica.IsWorthShrinking))
        && replica.StateBytes <= Math.Max(FreeBytes / _nodes / 2, (FreeBytes / _nodes) - _space.LogReserveBytes);
}
