namespace Orleans.Raft.Bench;

/// <param name="Callers">With 0, a silo only reports its counts.</param>
/// <param name="Activates">Whether each call is to a new grain. Otherwise each caller has its own.</param>
internal sealed record CartLoad(CartStorage Storage, int Callers, bool Activates, double Seconds)
{
    /// <summary>About how large a state is.</summary>
    public int Bytes { get; init; }

    public CartChange Change { get; init; }

    /// <summary>How many grains the callers share out. Each has at least one on each silo.</summary>
    public int Grains { get; init; }

    /// <summary>Whether each caller has only one grain instead.</summary>
    public bool HasOneGrainEach { get; init; }

    /// <summary>How many calls start each second, answered or not. With 0, each caller waits for its answer.</summary>
    public int Rate { get; init; }

    /// <summary>Whether the run writes each grain once, however long that takes.</summary>
    public bool Fills { get; init; }

    /// <summary>Whether only the grains of the second silo are called.</summary>
    public bool UsesOneSilo { get; init; }

    /// <summary>Whether the calls are puts of <c>IKvGrain</c>, in place of writes of states.</summary>
    public bool Puts { get; init; }

    /// <summary>Whether the run ends only when the silos have done what it has left behind.</summary>
    public bool Settles { get; init; } = true;

    public int Lines => Math.Max(0, (Bytes / CartLine.Bytes) - 1);

    public int Groups => Storage switch
    {
        CartStorage.Raft8Groups => 8,
        CartStorage.Raft16Placed => 16,
        CartStorage.Raft64Groups or CartStorage.Raft64Placed => 64,
        CartStorage.Raft256Groups => 256,
        _ => 1,
    };
}

/// <param name="Calls">Those that have succeeded.</param>
/// <param name="CompiledMethods">How many the JIT compiler of the first silo has compiled so far.</param>
internal sealed record CartRun(
    int Calls, double Seconds, double P50Milliseconds, double P99Milliseconds, long CompiledMethods)
{
    public double P999Milliseconds { get; init; }

    public double SlowestMilliseconds { get; init; }

    /// <summary>How many calls have failed, by the name of their innermost exception.</summary>
    public Dictionary<string, int> Failures { get; init; } = [];

    /// <summary>The silo's counters so far, by the names of their metrics; see <see cref="SiloCounts"/>.</summary>
    public Dictionary<string, double> Counts { get; init; } = [];

    /// <summary>What the silos and the servers have used meanwhile.</summary>
    public TimeSpan ProcessorTime { get; init; }

    /// <summary>What they have written to the disks.</summary>
    public long DiskBytes { get; init; }

    /// <summary>What all processes of the machine have sent over the loopback interface.</summary>
    public long NetworkBytes { get; init; }

    public double PerSecond => Calls / Seconds;
}
