using Orleans.Raft.Extensions;

namespace Orleans.Configuration;

/// <summary>Options of one named stream provider.</summary>
public sealed class OrleansRaftStreamOptions
{
    /// <summary>
    /// How many queues share the streams: 1 to 256. One silo reads each queue. The number is stored when the provider
    /// is first used, and a different setting is ignored after that. Default 8.
    /// </summary>
    public int Queues { get; set; } = 8;

    /// <summary>How long a delivered event is kept for subscribers that rewind: up to 100 years. Default 7 days.
    /// </summary>
    public TimeSpan Retention { get; set; } = TimeSpan.FromDays(7);

    /// <summary>
    /// The most bytes of events that the provider keeps, in equal shares for its queues. Above it the oldest
    /// delivered events go. Undelivered events stay, and degrade the health if they exceed the share. Default 8 GiB.
    /// </summary>
    public long MaxRetainedBytes { get; set; } = 8L << 30;

    /// <summary>
    /// How long a subscriber may keep refusing an event before that becomes a dead letter. It gets at least three
    /// attempts. The time that an event has waited behind another refused one counts too. Default 1 minute.
    /// </summary>
    public TimeSpan DeadLetterAfter { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Says whether a subscriber's exception is an outage, which never makes a dead letter. It is asked on the
    /// subscriber's host, for the exception and then for its inner ones, until it returns true or false. If it returns
    /// null for all, these are outages: timeouts, failed connections, transient errors of databases, the HTTP statuses
    /// 408, 429 and 502 to 504, and a store that is unavailable or full. Default none.
    /// </summary>
    public Func<Exception, bool?>? IsOutage { get; set; }

    /// <summary>
    /// How often a queue's progress is stored: 10 ms to 1 minute. After a crash, the events of this time may be
    /// delivered again. Default 1 s.
    /// </summary>
    public TimeSpan CheckpointInterval { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The undelivered events that each queue holds in memory. Subscribers that are further behind get their
    /// events from the store. Default 4 MiB.</summary>
    public int CacheBytes { get; set; } = 4 << 20;

    /// <summary>Returns a message for each invalid option; empty if all are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (Queues is < 1 or > StreamLayout.MostQueues) problems.Add($"Queues is {Queues}; it must be 1 to 256.");
        if (Retention < TimeSpan.Zero || Retention > TimeSpan.FromDays(36_525))
            problems.Add($"Retention is {Retention}; it must be 0 to 100 years.");
        if (MaxRetainedBytes < 1) problems.Add($"MaxRetainedBytes is {MaxRetainedBytes}; it must be positive.");
        if (DeadLetterAfter < TimeSpan.Zero)
            problems.Add($"DeadLetterAfter is {DeadLetterAfter}; it must be 0 or more.");
        if (CheckpointInterval < TimeSpan.FromMilliseconds(10) || CheckpointInterval > TimeSpan.FromMinutes(1))
            problems.Add($"CheckpointInterval is {CheckpointInterval}; it must be 10 ms to 1 minute.");
        if (CacheBytes < 0) problems.Add($"CacheBytes is {CacheBytes}; it must be 0 or more.");
        return problems;
    }
}
