namespace Orleans.Raft.Node;

/// <summary>The disk space that a replica uses.</summary>
/// <param name="StateBytes">The estimated size of a new snapshot.</param>
/// <param name="SnapshotBytes">The length of its last snapshot; for rows on disk, the size of the state then.</param>
/// <param name="LogBytes">The payload of the entries that it has applied since then.</param>
/// <param name="IsDue">Whether the log is long enough for a snapshot even if space is not short.</param>
internal readonly record struct ReplicaSpace(long StateBytes, long SnapshotBytes, long LogBytes, bool IsDue)
{
    /// <summary>What the next snapshot writes: the whole state, or only the changes if the rows are on disk.</summary>
    public long WriteBytes { get; init; } = StateBytes;

    /// <summary>How much larger the next snapshot will be than the last one.</summary>
    public long GrowthBytes => Math.Max(0, StateBytes - SnapshotBytes);

    /// <summary>
    /// The space that taking a snapshot would free. Growth of the snapshot is not subtracted, because space for it is
    /// already reserved.
    /// </summary>
    public long GainBytes => LogBytes + Math.Max(0, SnapshotBytes - StateBytes);

    /// <summary>Whether a snapshot would free enough space to justify the writing.</summary>
    public bool IsWorthShrinking => GainBytes >= Math.Max(16 << 10, WriteBytes / 16);
}
