using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>How a <see cref="KvClient"/> behaves.</summary>
public sealed record KvClientOptions
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(5);

    private OptionalSetting<TimeSpan> _timeout;

    /// <summary>
    /// How long a call may take, including retries. For a scan it applies to each wait for the next row. Default 5 s. If
    /// it is not set, a call inside a silo may also queue while the store serves earlier ones.
    /// </summary>
    public TimeSpan Timeout
    {
        get => _timeout.Get(this, DefaultTimeout);
        init => _timeout.Set(this, value, DefaultTimeout);
    }

    /// <summary>The first wait before a batch is sent again; doubles with every failure in a row, with jitter. Default
    /// 2 ms.</summary>
    public TimeSpan FirstBackoff { get; init; } = TimeSpan.FromMilliseconds(2);

    /// <summary>The longest wait before a batch is sent again. Default 100 ms.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The maximum total size of the operations in one batch. A larger operation is sent in a batch of its own. Default
    /// 256 KiB.
    /// </summary>
    public int MaxBatchBytes { get; init; } = 256 << 10;

    /// <summary>The maximum number of operations in one batch. Default 1,024, the same as the session window.</summary>
    public int MaxBatchOperations { get; init; } = 1024;

    /// <summary>
    /// How many calls may wait in this client. Further calls throw <see cref="UnavailableException"/> at once. Default
    /// 100,000. The client library lets as many calls of <c>IKvGrain</c> wait as fit the memory.
    /// </summary>
    public int MaxQueuedOperations { get; init; } = 100_000;

    /// <summary>
    /// Whether a busy Orleans client or silo holds back its batches briefly, so that those for different groups
    /// share messages. False can be faster if one silo is much farther away than the others. Default true.
    /// </summary>
    public bool Convoys { get; init; } = true;

    /// <summary>See <see cref="Operation.DeleteRange"/>. Tests lower it, to make large ranges of few rows.</summary>
    internal int MostListedRows { get; init; } = Operation.MostListedRows;

    /// <summary>Is told how long a call has waited, whenever a group has answered it while further calls wait.</summary>
    internal Action<TimeSpan>? BacklogServed { get; init; }

    /// <summary><see cref="Timeout"/>, but at most a century, so that computing a deadline cannot overflow.</summary>
    internal TimeSpan BoundedTimeout => new(Math.Min(Timeout.Ticks, 36_500 * TimeSpan.TicksPerDay));

    /// <summary>
    /// How many bytes of calls may wait: at least 256 MiB, or as much for every 5 s of a longer timeout.
    /// </summary>
    internal long MaxQueuedBytes
    {
        get => Math.Max(field, (long)((256 << 20) * Math.Clamp(BoundedTimeout.TotalSeconds / 5, 1, 4096)));
        private init;
    }

    /// <summary>How long a call may wait in a queue that moves, before its <see cref="Timeout"/> begins.</summary>
    internal TimeSpan QueueTime { get; private init; }

    internal FaultPoints Faults { get; init; }

    /// <summary>
    /// Lets calls wait for most of the time that their callers will. Waiting is cheap, while a refused write has already
    /// cost a grain call and a serialization, and its caller comes back at once.
    /// </summary>
    internal KvClientOptions ForCallersThatWait(TimeSpan callerTimeout) =>
        _timeout.Given is null && callerTimeout / 3 * 2 is var queueTime && queueTime > DefaultTimeout
            ? this with { QueueTime = AtMostADay(queueTime) }
            : this;

    /// <summary>
    /// Lets a burst of calls wait as grain calls do: any number that fits the memory, for Orleans' response timeout.
    /// </summary>
    /// <param name="timeout">How long a call may take after it has queued.</param>
    internal KvClientOptions ForGrainCalls(TimeSpan timeout, TimeSpan responseTimeout, long heapBytes) => this with
    {
        Timeout = timeout,
        QueueTime = AtMostADay(responseTimeout > 2 * timeout ? responseTimeout - timeout : responseTimeout / 2),
        // A small call holds at most 1.5 KB. All of them together may take half of the heap, and the large calls a
        // quarter.
        MaxQueuedOperations = (int)Math.Clamp(heapBytes / 3000, MaxQueuedOperations, int.MaxValue),
        MaxQueuedBytes = Math.Min(heapBytes / 4, 1L << 40),
    };

    private static TimeSpan AtMostADay(TimeSpan time) => new(Math.Min(time.Ticks, TimeSpan.TicksPerDay));

    /// <summary>Returns a message for each invalid option; empty if all are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (Timeout <= TimeSpan.Zero) problems.Add($"Timeout is {Timeout}; it must be positive.");
        if (FirstBackoff <= TimeSpan.Zero) problems.Add($"FirstBackoff is {FirstBackoff}; it must be positive.");
        if (MaxBackoff < FirstBackoff) problems.Add($"MaxBackoff is {MaxBackoff}; it must be at least FirstBackoff.");
        if (MaxBatchBytes < 1) problems.Add($"MaxBatchBytes is {MaxBatchBytes}; it must be at least 1.");
        if (MaxBatchOperations is < 1 or > 1024)
            problems.Add($"MaxBatchOperations is {MaxBatchOperations}; it must be 1 to 1024.");
        if (MaxQueuedOperations < 1)
            problems.Add($"MaxQueuedOperations is {MaxQueuedOperations}; it must be at least 1.");
        return problems;
    }
}
