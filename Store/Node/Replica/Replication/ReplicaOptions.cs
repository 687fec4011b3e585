namespace Orleans.Raft.KeyValue;

/// <summary>How a node's replicas behave.</summary>
public sealed record ReplicaOptions
{
    /// <summary>The shortest time without a leader after which a follower campaigns. Default 500 ms.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How often a leader sends heartbeats; at most a third of the election timeout. Default 100 ms.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// A group without requests for this long falls silent: it sends nothing and needs no ticks until a request arrives
    /// or a node is suspected. If null, groups never fall silent. Default 1 s. The wait is shorter while over 100 of a
    /// node's leaders are awake.
    /// </summary>
    public TimeSpan? SilenceAfter { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// With more leaders awake on a node, groups fall silent after two heartbeats. Callers that visit thousands of
    /// groups would otherwise keep so many awake that heartbeats take all processor time, and leaders are lost.
    /// </summary>
    internal int MostAwakeLeaders { get; init; } = 100;

    /// <summary>The most bytes of a group's entries that can be ahead of a heartbeat on their way to a follower.</summary>
    internal int MaxInFlightBytes { get; init; } = 8 << 20;

    /// <summary>A flush that takes longer makes the replica give up leadership and answer Busy. Default 2 s.</summary>
    public TimeSpan StallLimit { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// A snapshot is taken once a group's log has grown by this many payload bytes, or by more if the snapshot would
    /// write much more than that. Default 32 MiB.
    /// </summary>
    public long SnapshotLogBytes { get; init; } = 32 << 20;

    /// <summary>
    /// How many payload bytes of log entries a node's replicas may keep in memory together, but at most a quarter of
    /// <see cref="MemoryLimitBytes"/>, or a sixth with rows in memory. Snapshots keep the logs below this limit; if
    /// they fall so far behind that the logs reach twice the limit, writes wait. Logs and changed rows together are
    /// kept below eight times as much, so this also bounds the time of a restart. Default 256 MiB.
    /// </summary>
    public long NodeLogBytes { get; init; } = 256 << 20;

    /// <summary>
    /// The size of one chunk of a snapshot or merge, 1 KiB to 1 MiB. Merge chunks are capped at 512 KiB. Default 256
    /// KiB.
    /// </summary>
    public int SnapshotChunkBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The maximum number of snapshot bytes that a node sends per second, across all peers. Default 64 MiB; at least 64
    /// KiB.
    /// </summary>
    public long SnapshotBytesPerSecond { get; init; } = 64 << 20;

    /// <summary>How long the sender of a snapshot waits before it resends a chunk. Default 1 s.</summary>
    public TimeSpan SnapshotRetryInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How many requests may wait for an answer in one replica. Further requests are answered Busy. Default 10,000.
    /// </summary>
    public int MaxPendingRequests { get; init; } = 10_000;

    /// <summary>
    /// How many bytes of requests may wait for an answer in one replica. Further requests are answered Busy. A single
    /// request may exceed the limit. The requests of all replicas also share a tenth of the node's memory limit.
    /// Default 64 MiB.
    /// </summary>
    public long MaxPendingBytes { get; init; } = 64 << 20;

    /// <summary>
    /// How many bytes of peers' messages may wait in one replica's inbox. Further messages are dropped, as if the
    /// network had lost them. A single message may exceed the limit. Default 64 MiB.
    /// </summary>
    public long MaxInboxBytes { get; init; } = 64 << 20;

    /// <summary>
    /// About how often the replicas of a group compare their data, at most 365 days. If zero, they compare only when an
    /// administrator asks. Default 10 minutes.
    /// </summary>
    public TimeSpan CheckInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The most memory that the store's data and logs may take in this process, at least 1 MiB. With rows on disk,
    /// null means an eighth of the process's heap limit, but at least 256 MiB, or a quarter if that is less. With
    /// rows in memory, it means three quarters, less what the application uses, and writes are refused near the
    /// limit. A node refuses a value above the memory of its machine or container.
    /// </summary>
    public long? MemoryLimitBytes { get; init; }

    /// <summary>Whether writes are refused while this node's disk or memory is nearly full. Default true.</summary>
    public bool GuardsSpace { get; init; } = true;

    /// <summary>Returns a message for each problem with these options; empty if they are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (ElectionTimeout < TimeSpan.FromMilliseconds(50))
            problems.Add($"ElectionTimeout is {ElectionTimeout}; it must be at least 50 ms.");
        if (HeartbeatInterval <= TimeSpan.Zero || HeartbeatInterval * 3 > ElectionTimeout)
            problems.Add($"HeartbeatInterval is {HeartbeatInterval}; it must be positive and at most a third of "
                + "ElectionTimeout.");
        if (SilenceAfter < TimeSpan.Zero)
            problems.Add($"SilenceAfter is {SilenceAfter}; it must be at least 0, or null for never.");
        if (StallLimit <= TimeSpan.Zero) problems.Add($"StallLimit is {StallLimit}; it must be positive.");
        if (SnapshotLogBytes < 1024) problems.Add($"SnapshotLogBytes is {SnapshotLogBytes}; it must be at least 1024.");
        if (NodeLogBytes < 1024) problems.Add($"NodeLogBytes is {NodeLogBytes}; it must be at least 1024.");
        if (MemoryLimitBytes < 1 << 20)
            problems.Add($"MemoryLimitBytes is {MemoryLimitBytes}; it must be at least 1048576.");
        if (SnapshotChunkBytes is < 1024 or > 1 << 20)
            problems.Add($"SnapshotChunkBytes is {SnapshotChunkBytes}; it must be 1024 to 1048576.");
        if (SnapshotBytesPerSecond < 64 << 10)
            problems.Add($"SnapshotBytesPerSecond is {SnapshotBytesPerSecond}; it must be at least 65536.");
        if (SnapshotRetryInterval <= TimeSpan.Zero)
            problems.Add($"SnapshotRetryInterval is {SnapshotRetryInterval}; it must be positive.");
        if (MaxPendingRequests < 1) problems.Add($"MaxPendingRequests is {MaxPendingRequests}; it must be at least 1.");
        if (MaxPendingBytes < 1) problems.Add($"MaxPendingBytes is {MaxPendingBytes}; it must be at least 1.");
        if (MaxInboxBytes < 1) problems.Add($"MaxInboxBytes is {MaxInboxBytes}; it must be at least 1.");
        if (CheckInterval < TimeSpan.Zero || CheckInterval > TimeSpan.FromDays(365))
            problems.Add($"CheckInterval is {CheckInterval}; it must be 0 to 365 days.");
        return problems;
    }
}
