namespace Orleans.Raft.KeyValue;

/// <summary>The health figures of a running node.</summary>
/// <param name="Version">The version of the store that the node runs.</param>
public sealed record NodeHealth(string Version)
{
    /// <summary>The space left on the node's disk, or in a slot's quota; null if it is unknown.</summary>
    public long? DiskFreeBytes { get; init; }

    /// <summary>Writes are refused while <see cref="DiskFreeBytes"/> is below this.</summary>
    public long? DiskReserveBytes { get; init; }

    /// <summary>The memory that the store may use in the node's process; null if it is unknown.</summary>
    public long? MemoryLimitBytes { get; init; }

    /// <summary>The memory that further data may take. Writes are refused while this is negative.</summary>
    public long? MemoryRoomBytes { get; init; }

    /// <summary>Null if the node keeps its rows in memory.</summary>
    public EngineHealth? Engine { get; init; }

    /// <summary>The longest flush of the last minute, including one that is under way.</summary>
    public TimeSpan? SlowestFlush { get; init; }

    /// <summary>How far the node's clock is ahead of the median of all nodes' clocks; negative if it is behind.
    /// Differences that the network's delay could explain count as zero.</summary>
    public TimeSpan? ClockOffset { get; init; }

    /// <summary>When the silo's certificate expires; null without one, also if the secret gives TLS.</summary>
    public DateTimeOffset? CertificateEnd { get; init; }

    /// <summary>Whether the silo accepts only the store's TLS; null for an embedded node, and from 0.8.0.</summary>
    public bool? IsEncrypted { get; init; }

    /// <summary>A warning, such as of missing TLS or of memory that runs low; null if there is none.</summary>
    public string? Notice { get; init; }

    /// <summary>Which resource is the limit, while calls wait for the silo's capacity; null if they do not.</summary>
    public string? WhyOverloaded { get; init; }

    /// <summary>How much later than its peers the silo answers, if it is so slow that it should lead no group; else null.</summary>
    public string? WhySlow { get; init; }

    /// <summary>
    /// The nodes that this one reaches on a direct link; it reaches the others by Orleans' messages. Null unless the node
    /// is a silo.
    /// </summary>
    public IReadOnlyList<string>? DirectLinks { get; init; }

    /// <summary>The long work that this node does or, as the controller, directs; null if there is none.</summary>
    public IReadOnlyList<WorkProgress>? Work { get; init; }
}
