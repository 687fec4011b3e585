namespace Orleans.Raft.Node;

/// <summary>A group's load, in small writes per second.</summary>
/// <param name="Writes">Loads every replica.</param>
/// <param name="Reads">Loads the leader.</param>
internal readonly record struct GroupLoad(double Writes, double Reads)
{
    /// <summary>This many reads cost about as much as one write.</summary>
    public const int ReadsPerWrite = 4;

    /// <summary>A commit over two groups costs three to four times as much as one in a single group.</summary>
    public const double SpanningCost = 3.5;

    /// <summary>A group with less load counts as quiet.</summary>
    public const double Quiet = 50;

    private const double BytesPerWrite = 4096;

    // A few huge values say too little about the next seconds.
    private const double MostWeight = 8;

    /// <summary>Whether the load is unknown, because the leader or the range is new.</summary>
    public bool IsUnknown { get; init; }

    /// <summary>Whether the leader's turns fill most of a core, while its host has idle ones.</summary>
    public bool NeedsCore { get; init; }

    public SplitAdvice Advice { get; init; }

    public double Total => Writes + Reads;

    /// <summary>How many small operations cost as much as these.</summary>
    public static double Weigh(long operations, long bytes) =>
        Math.Min(operations + (bytes / BytesPerWrite), operations * MostWeight);
}

/// <summary>Whether a split would divide a group's load.</summary>
/// <param name="Key">The split key, or the hot key.</param>
internal readonly record struct SplitAdvice(SplitVerdict Verdict, byte[]? Key = null)
{
    /// <summary>With <see cref="SplitVerdict.SpanningCommits"/>: how many of ten commits would span groups, once the
    /// range is divided finely. It is 0 from version 0.5.0, which names no key then.</summary>
    public int SpanningTenths { get; init; }

    public byte[]? SplitKey => Verdict == SplitVerdict.Helps ? Key : null;
}

/// <summary>Sent as one byte.</summary>
internal enum SplitVerdict : byte
{
    TooFewRequests = 0,
    Helps = 1,
    HotKey = 2,
    AscendingKeys = 3,
    SpanningCommits = 4,
}
