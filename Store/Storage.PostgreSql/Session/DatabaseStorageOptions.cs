using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>How a <see cref="DatabaseStorage"/> works.</summary>
internal sealed record DatabaseStorageOptions
{
    /// <summary>The scheduler that builds flushes and calls the observers.</summary>
    public required TaskScheduler Scheduler { get; init; }

    /// <summary>The clock that times flushes and the pauses between attempts.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>
    /// The maximum size of the entries in a flush; only a single larger write can exceed it. Default 8 MiB; at least
    /// 4 KiB.
    /// </summary>
    public int MaxFlushBytes { get; init; } = 8 << 20;

    /// <summary>
    /// How long a flush may be delayed so that recently active groups can join it. The delay also never exceeds the
    /// duration of the previous flush, rounded up to whole milliseconds. Default 5 ms, at most 100 ms. Zero disables
    /// the delay.
    /// </summary>
    public TimeSpan GatherLimit { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// Size of one row of a snapshot. Default 512 KiB; 1 KiB to 16 MiB. Snapshots with another row size stay readable.
    /// </summary>
    public int SnapshotChunkBytes { get; init; } = 512 << 10;

    /// <summary>The pause after a first failed attempt; it doubles with each further one. Default 50 ms.</summary>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The longest pause between two attempts. Default 1 s.</summary>
    public TimeSpan LongestPause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long closing waits for queued writes to finish. Default 5 s.</summary>
    public TimeSpan ClosingLimit { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The total size of log entries and snapshots at which the storage counts as full; at least 1 MiB. This setting
    /// exists because PostgreSQL does not report its free space. Default null: no limit.
    /// </summary>
    public long? QuotaBytes { get; init; }

    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Deliberate bugs that tests enable to prove that they detect them. Default none.</summary>
    internal FaultPoints Faults { get; init; }

    // Kept short, because a slow database goes unnoticed while a flush waits for other groups.
    private static readonly TimeSpan LongestGatherLimit = TimeSpan.FromMilliseconds(100);

    /// <summary>Returns a message for each invalid setting; empty if the options are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (Scheduler is null) problems.Add("Scheduler must be given.");
        if (Time is null) problems.Add("Time must be given.");
        if (MaxFlushBytes is < 4096 or > 1 << 28) problems.Add("MaxFlushBytes must be from 4096 to 268435456.");
        if (SnapshotChunkBytes is < 1024 or > 16 << 20)
            problems.Add("SnapshotChunkBytes must be from 1024 to 16777216.");
        if (GatherLimit < TimeSpan.Zero || GatherLimit > LongestGatherLimit)
            problems.Add($"GatherLimit must be from 0 to {LongestGatherLimit.TotalMilliseconds} ms.");
        if (FirstPause <= TimeSpan.Zero || LongestPause < FirstPause)
            problems.Add("FirstPause must be above zero, and LongestPause not below it.");
        if (ClosingLimit < TimeSpan.Zero) problems.Add("ClosingLimit must not be negative.");
        if (QuotaBytes < 1 << 20) problems.Add("QuotaBytes must be at least 1048576, or null for no limit.");
        if (Logger is null) problems.Add("Logger must not be null.");
        return problems;
    }
}
