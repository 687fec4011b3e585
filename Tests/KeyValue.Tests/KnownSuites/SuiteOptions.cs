using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.KnownSuites;

/// <summary>The work that the clients of a <see cref="SuiteRun"/> do.</summary>
internal enum SuiteWorkload
{
    /// <summary>
    /// Each client appends to its own key and compares its reads with its appends, as in MIT's tests.
    /// </summary>
    Appends,

    /// <summary>Each client puts its own rows and compares a scan with its puts, as in TinyKV's tests.</summary>
    Rows,

    /// <summary>
    /// All clients append to, put and read any key. Only the history shows whether the answers were right.
    /// </summary>
    RandomKeys,
}

/// <summary>The options for one case of the TinyKV and MIT suites.</summary>
internal sealed record SuiteOptions
{
    public required SuiteWorkload Workload { get; init; }

    public int Nodes { get; init; } = 5;

    public int Clients { get; init; } = 1;

    /// <summary>Frames, requests and replies are lost (10 %) and take up to 27 ms, so that they overtake each
    /// other.</summary>
    public bool IsUnreliable { get; init; }

    /// <summary>
    /// Every one to two seconds the nodes are randomly partitioned in two. Clients reach all of them.
    /// </summary>
    public bool HasPartitions { get; init; }

    /// <summary>At the end of every round all nodes lose their power and start again a second later.</summary>
    public bool HasRestarts { get; init; }

    /// <summary>The log size that triggers a snapshot; null if there is no limit.</summary>
    public int? LogLimitBytes { get; init; }

    /// <summary>The size of a log segment. If the log has a limit, this is that limit, but at least 4 KiB.</summary>
    public int SegmentBytes => LogLimitBytes is { } limit ? Math.Max(limit, 4096) : 1 << 20;

    /// <summary>
    /// The number of rounds. Cases with partitions and a log limit need more, because one round may be too short for a
    /// follower to fall so far behind that it needs a snapshot.
    /// </summary>
    public int Rounds => HasPartitions && LogLimitBytes is not null ? 3 : Effort.Of(1, thorough: 3);

    public TimeSpan Round { get; init; } = TimeSpan.FromSeconds(5);
}
