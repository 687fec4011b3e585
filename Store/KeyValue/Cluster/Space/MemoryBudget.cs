namespace Orleans.Raft.KeyValue;

/// <summary>The estimated memory that one node's replicas take.</summary>
/// <param name="LargestBytes">The data of the largest replica.</param>
/// <param name="MostLogBytes">See <see cref="ReplicaOptions.NodeLogBytes"/>.</param>
/// <param name="CacheBytes">The cache of rows on disk. It shrinks when the rest needs room.</param>
internal readonly record struct MemoryUse(
    long DataBytes, long LogBytes, long LargestBytes, long MostLogBytes, long CacheBytes = 0, bool IsOnDisk = false);

/// <summary>
/// Calculates how much more data the nodes of a process may take. Beside the data there must be room for the logs,
/// and for a second state of the largest replica while it catches up from a snapshot.
/// </summary>
internal sealed class MemoryBudget(MemoryUse[] nodes)
{
    /// <summary>The data gets a warning when it takes more than this share of what it may take.</summary>
    private const double WarningShare = 0.8;

    /// <summary>What the store may use, beside what the application uses now.</summary>
    public required long LimitBytes { get; init; }

    /// <summary>What the store could use if the application used nothing.</summary>
    public required long LimitAloneBytes { get; init; }

    /// <summary>The most data and log with which the nodes can start at all.</summary>
    public required long FittingBytes { get; init; }

    public int Nodes => nodes.Length;

    public long DataBytes { get; } = nodes.Sum(node => node.DataBytes);

    public long HeldBytes => DataBytes + nodes.Sum(node => node.LogBytes);

    /// <summary>The memory that further data may take; negative if writes must be refused.</summary>
    public long RoomBytes => LimitBytes - DataBytes - nodes.Sum(LogLimitOf) - nodes.Max(node => node.LargestBytes);

    public bool IsTight => DataBytes > WarningShare * (DataBytes + RoomBytes);

    /// <summary>Whether the application's own memory is the reason that there is no room.</summary>
    public bool IsFilledByOthers => RoomBytes < 0 && RoomBytes + LimitAloneBytes - LimitBytes >= 0;

    /// <summary>How much the writes that use the reserve may add while other writes are refused.</summary>
    public long WriteReserveBytes => Math.Min(WriteReserve.MostBytes, LimitAloneBytes / 16);

    /// <summary>With rows on disk, long logs yield to the application, before they could make the memory seem full.
    /// </summary>
    public long LogLimitOf(MemoryUse node)
    {
        long limit = node.IsOnDisk ? Math.Max(LimitBytes, nodes.Length * EngineBudget.CrowdedNodeBytes) : long.MaxValue;
        return Math.Min(node.MostLogBytes, Math.Min(limit, LimitAloneBytes) / 6 / nodes.Length);
    }
}
