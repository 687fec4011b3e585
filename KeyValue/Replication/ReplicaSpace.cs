namespace Orleans.Raft.KeyValue;

/// <summary>The disk space that a replica uses.</summary>
/// <param name="StateBytes">The estimated size of a new snapshot.</param>
/// <param name="SnapshotBytes">The length of its last snapshot.</param>
/// <param name="LogBytes">The payload of the entries that it has applied since then.</param>
/// <param name="IsDue">Whether the log is long enough for a snapshot even if space is not short.</param>
internal readonly record struct ReplicaSpace(long StateBytes, long SnapshotBytes, long LogBytes, bool IsDue)
{
    /// <summary>By how much the next snapshot will be longer than the last.</summary>
    public long GrowthBytes => Math.Max(0, StateBytes - SnapshotBytes);

    /// <summary>The room that a snapshot would make, given that its growth is reserved already.</summary>
    public long GainBytes => LogBytes + Math.Max(0, SnapshotBytes - StateBytes);

    /// <summary>Whether that room is worth writing the whole state.</summary>
    public bool IsWorthShrinking => GainBytes >= Math.Max(16 << 10, StateBytes / 16);
}
