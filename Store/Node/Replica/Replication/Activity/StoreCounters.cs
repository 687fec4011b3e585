using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Counts the work of a node's replicas since the node started. Each replica adds to it once per turn. Any thread may
/// read it.
/// </summary>
internal sealed class StoreCounters
{
    private readonly long[] _values = new long[Enum.GetValues<StoreCount>().Length];

    /// <summary>How far the replicas' long work has come.</summary>
    public WorkMeters Work { get; } = new();

    public long this[StoreCount count] => Interlocked.Read(ref _values[(int)count]);

    public void Add(StoreCount count, long number)
    {
        if (number > 0) Interlocked.Add(ref _values[(int)count], number);
    }
}

/// <summary>The kinds of work that are counted.</summary>
internal enum StoreCount
{
    WriteBatches,
    Turns,
    Ticks,
    ProposedBatches,
    CommittedEntries,
    AppliedEntries,
    ReadBatches,
    BusyRequests,
    ConflictingWrites,

    /// <summary>Times that a leader has found a client that had long been in its waiting line, or got a <see cref="BacklogNotice"/>.</summary>
    LongWaits,
    Elections,
    TimeoutElections,
    LeaderChanges,
    RefusedMessages,
    SnapshotSentBytes,
    SnapshotReceivedBytes,
    DigestMismatches,
}
