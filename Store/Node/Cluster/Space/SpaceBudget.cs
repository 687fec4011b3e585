using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Calculates how much of a disk must stay free. The space of deleted rows is freed only by their group's next
/// snapshot, and the shared log shrinks only after all its groups have taken a snapshot. The reserve is therefore large
/// enough for every replica to take a snapshot, one after the other, while the log keeps growing.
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
        // Reserve room for at least two snapshots, because a leader or a split may cause a second one at any time.
        long snapshots = Math.Max(2, nodes) * replicas.Select(replica => replica.StateBytes).DefaultIfEmpty().Max();
        long growth = replicas.Sum(replica => replica.GrowthBytes);
        ReserveBytes = snapshots + (nodes * (growth + space.LogReserveBytes)) + MarginBytes;
        bool countsLog = space.FreeBytes < snapshots;
        HeldBytes = replicas.Sum(replica => replica.StateBytes + (countsLog ? replica.LogBytes : 0));
        IsTight = RoomBytes < MarginBytes + (nodes * replicas.Sum(replica => replica.WriteBytes));
    }

    public long FreeBytes => _space.FreeBytes;

    public long ReserveBytes { get; }

    /// <summary>The space that writes may still use; negative if they must be refused.</summary>
    public long RoomBytes => FreeBytes - ReserveBytes;

    /// <summary>Whether there is too little space for all replicas to take a snapshot at the same time.</summary>
    public bool IsTight { get; }

    /// <summary>How much the writes that use the reserve may add while other writes are refused.</summary>
    public long WriteReserveBytes => Math.Min(WriteReserve.MostBytes, MarginBytes / 2);

    /// <summary>
    /// The bytes whose growth uses up that reserve. The log counts only when the disk lacks the room to shorten it.
    /// </summary>
    public long HeldBytes { get; }

    /// <summary>
    /// Extra space for deletes, and for the writes that are accepted before the leaders hear of a shortage.
    /// </summary>
    private long MarginBytes => Math.Min(MostMarginBytes, _space.TotalBytes / 10);

    /// <summary>
    /// Whether a replica should take a snapshot now, and the snapshot would leave enough space for the log.
    /// </summary>
    public bool WantsSnapshot(ReplicaSpace replica) =>
        (replica.IsDue || (RoomBytes < MarginBytes && replica.IsWorthShrinking))
        && replica.WriteBytes <= Math.Max(FreeBytes / _nodes / 2, (FreeBytes / _nodes) - _space.LogReserveBytes);
}
