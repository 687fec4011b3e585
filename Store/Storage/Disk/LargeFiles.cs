namespace Orleans.Raft.Storage;

/// <summary>The rule for files that are written in the background: snapshots and new log segments.</summary>
internal static class LargeFiles
{
    /// <summary>
    /// The writer flushes its file whenever it has grown by this much. One flush of the whole file would fill the
    /// disk's queue. The log's flushes would wait behind it, and so would every write.
    /// </summary>
    public const int FlushEveryBytes = 1 << 20;
}
