namespace Orleans.Raft.Shell;

/// <summary>The settings of a generated load.</summary>
internal sealed record LoadOptions
{
    /// <summary>How many callers there are, each with one operation at a time. 1 to 4,096; default 64.</summary>
    public int Clients { get; init; } = 64;

    /// <summary>How long to measure. Above 0; default 10 s.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long to run before measuring. Default none.</summary>
    public TimeSpan WarmUp { get; init; }

    /// <summary>How many classes of operations are counted separately. At least 1; default 1.</summary>
    public int Classes { get; init; } = 1;

    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;

    /// <summary>Returns one sentence per invalid setting; empty if all settings are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (Clients is < 1 or > 4096) problems.Add($"Clients is {Clients}, must be 1 to 4096.");
        if (Duration <= TimeSpan.Zero) problems.Add($"Duration is {Duration}, must be above 0.");
        if (WarmUp < TimeSpan.Zero) problems.Add($"WarmUp is {WarmUp}, must not be negative.");
        if (Classes < 1) problems.Add($"Classes is {Classes}, must be at least 1.");
        return problems;
    }
}

/// <summary>The result of a load run.</summary>
/// <param name="Operations">How many successful operations began and ended within the measured time.</param>
/// <param name="Errors">How many failed operations began within the measured time.</param>
/// <param name="Latency">The durations of all operations that succeeded and began within the measured time, even if
/// they ended later.</param>
/// <param name="OperationsPerClass"><paramref name="Operations"/> for each class.</param>
/// <param name="FirstError">One of the errors, for the report; null if there was none.</param>
internal sealed record LoadResult(TimeSpan Measured, long Operations, long Errors, LatencyHistogram Latency,
    IReadOnlyList<long> OperationsPerClass, Exception? FirstError)
{
    public double OperationsPerSecond => Operations / Measured.TotalSeconds;
}
