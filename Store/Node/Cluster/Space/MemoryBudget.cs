using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The estimated memory that one node's replicas take.</summary>
/// <param name="DataBytes">What no checkpoint frees: sessions, transactions, and rows in memory.</param>
/// <param name="PooledBytes">The logs and the changed rows.</param>
/// <param name="LargestBytes">The data of the largest replica.</param>
/// <param name="CacheBytes">The cached rows and the changes for watchers. They shrink when the rest needs room.</param>
/// <param name="LoanBytes">See <see cref="CopyLoan.Bytes"/>.</param>
internal readonly record struct MemoryUse(
    long DataBytes, long PooledBytes, long LargestBytes, long CacheBytes, long LoanBytes, bool IsOnDisk);

/// <summary>
/// Calculates how much more data the nodes of a process may take. Beside the data there must be room for the logs,
/// and for a second state of the largest replica while it catches up from a snapshot.
/// </summary>
/// <param name="heapBytes">The limit of the process's heap; null if it is unknown.</param>
/// <param name="othersBytes">What the application uses now.</param>
internal sealed class MemoryBudget(MemoryUse[] nodes, ReplicaOptions options, long? heapBytes, long othersBytes)
{
    /// <summary>The data gets a warning when it takes more than this share of what it may take.</summary>
    private const double WarningShare = 0.8;

    /// <summary>The rest of the heap is for garbage, for messages, and for rows that backups keep.</summary>
    private const double UsableShare = 0.75;

    /// <summary>Above this share of the heap, the collector can no longer be expected to find room.</summary>
    private const double FittingShare = 0.9;

    public bool IsLimited => heapBytes is not null || options.MemoryLimitBytes is not null;

    public int Nodes => nodes.Length;

    public long DataBytes { get; } = nodes.Sum(node => node.DataBytes);

    public long HeldBytes => DataBytes + nodes.Sum(node => node.PooledBytes);

    /// <summary>The most that the store could take, beside what the application uses now.</summary>
    public long FreeBytes => Within(UsableShare, othersBytes);

    /// <summary>The most data and log with which the nodes can start at all.</summary>
    public long FittingBytes => Within(FittingShare, takenBytes: 0);

    /// <summary>The limit that is in force.</summary>
    public long LimitBytes => Array.TrueForAll(nodes, node => node.IsOnDisk) ? LimitOnDiskBytes : FreeBytes;

    /// <summary>The memory that further data may take; negative if writes must be refused.</summary>
    public long RoomBytes => LimitBytes - NeededBytes;

    /// <summary>The free memory that neither the data nor the logs need.</summary>
    public long SpareBytes => FreeBytes - NeededBytes;

    /// <summary>
    /// The room for a <see cref="CopyLoan"/>. It includes only half of the free heap, because the checkpoint after a
    /// copy builds its batch outside the heap, where a container has only a quarter of its memory.
    /// </summary>
    public long LoanRoomBytes => Math.Min(SpareBytes, (OfHeap(UsableShare) - othersBytes - NeededBytes) / 2);

    public bool IsTight => DataBytes > WarningShare * (DataBytes + RoomBytes);

    /// <summary>Whether the application's own memory is the reason that none is spare.</summary>
    public bool IsFilledByOthers => SpareBytes < 0 && NeededBytes <= AloneBytes;

    /// <summary>How much the writes that use the reserve may add while other writes are refused.</summary>
    public long WriteReserveBytes => Math.Min(WriteReserve.MostBytes, AloneBytes / 16);

    /// <summary>What the store could use if the application used nothing.</summary>
    private long AloneBytes => Within(UsableShare, takenBytes: 0);

    /// <summary>
    /// For rows on disk the default lies far below the free memory. It rises for a loan, and for data that would not
    /// fit, so that only a lack of memory or a setting makes writes fail.
    /// </summary>
    /// <remarks>
    /// The nodes keep their smallest shares even if the application seems to leave nothing. A full collection also
    /// counts the writes that are under way as the application's, and a refusal would free nothing that a checkpoint
    /// does not free too. So writes then wait for the checkpoints.
    /// </remarks>
    private long LimitOnDiskBytes
    {
        get
        {
            long sharedBytes = Nodes * OnDisk.BoundBytes;
            long wantedBytes = Math.Max(2 * NeededBytes, sharedBytes + nodes.Sum(node => node.LoanBytes));
            return Math.Min(wantedBytes, Math.Max(FreeBytes, sharedBytes));
        }
    }

    private long NeededBytes => DataBytes + nodes.Max(node => node.LargestBytes)
        + nodes.Sum(node => node.IsOnDisk ? OnDisk.PoolBytes : LogBytesInMemory);

    private MemoryShares OnDisk => MemoryShares.OnDisk(options, heapBytes, Nodes, FreeBytes);

    private long LogBytesInMemory => Math.Min(options.NodeLogBytes, AloneBytes / 6 / Nodes);

    public MemoryShares SharesOf(MemoryUse node) =>
        node.IsOnDisk ? OnDisk : OnDisk.ForRowsInMemory(LogBytesInMemory, SpareBytes / Nodes);

    private long Within(double heapShare, long takenBytes) =>
        Math.Clamp(OfHeap(heapShare) - takenBytes, 0, options.MemoryLimitBytes ?? long.MaxValue);

    private long OfHeap(double share) => (long)((heapBytes ?? long.MaxValue / 2) * share);
}
