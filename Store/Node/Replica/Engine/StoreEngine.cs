namespace Orleans.Raft.KeyValue;

/// <summary>Where a node keeps its rows. The nodes of one cluster may differ.</summary>
public enum StoreEngine
{
    /// <summary>All rows are in memory. The disk holds the log and whole snapshots.</summary>
    Memory,

    /// <summary>The rows are on the disk, and memory holds a cache and the latest changes.</summary>
    Disk,
}
