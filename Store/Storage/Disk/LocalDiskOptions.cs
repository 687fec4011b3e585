namespace Orleans.Raft.Storage;

/// <summary>How a <see cref="LocalDisk"/> writes.</summary>
public sealed record LocalDiskOptions
{
    /// <summary>
    /// Whether writes are flushed to the disk. Default true. If false, writes are acknowledged while they are only in
    /// the operating system's cache. A crash of the machine (not of the process) then loses acknowledged writes and can
    /// break the cluster's safety. Use false only for trials and throw-away data.
    /// </summary>
    public bool FlushToDisk { get; init; } = true;
}
