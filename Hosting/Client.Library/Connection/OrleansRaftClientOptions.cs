using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>How an application's client of the store behaves.</summary>
public sealed class OrleansRaftClientOptions
{
    /// <summary>Deadline, batching and retries of calls.</summary>
    public KvClientOptions Client { get; set; } = new();

    /// <summary>
    /// How long one try may take before another gateway is asked. Default 500 ms. While replies come late, the client
    /// waits up to four times as long.
    /// </summary>
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How long to wait for the cluster's status from one gateway. Default 2 s.</summary>
    public TimeSpan StatusTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Whether linearizable reads that go to several silos at once may be confirmed by those silos' replies. With
    /// false, each leader asks its followers instead, which costs more messages. Both are linearizable. Default true.
    /// </summary>
    public bool WitnessedReads { get; set; } = true;

    /// <summary>Returns a message for each invalid option; empty if all are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>(Client.Validate());
        if (AttemptTimeout <= TimeSpan.Zero) problems.Add($"AttemptTimeout is {AttemptTimeout}; it must be positive.");
        if (StatusTimeout <= TimeSpan.Zero) problems.Add($"StatusTimeout is {StatusTimeout}; it must be positive.");
        return problems;
    }
}
