namespace Orleans.Raft.Bench;

/// <summary>One load on one store in one round.</summary>
/// <param name="ServerMicroseconds">Processor time of all servers for one operation; null if it is unknown.</param>
/// <param name="ClientMicroseconds">The same for this process, which makes the load.</param>
internal sealed record ComparedRun(string Store, LoadKind Kind, int Callers, Measurement Measured,
    double? ServerMicroseconds, double? ClientMicroseconds)
{
    /// <summary>What all servers have written to the disks for one operation; null if it is unknown.</summary>
    public double? WrittenKilobytes { get; init; }

    public string Work => Kind switch
    {
        LoadKind.Put => "put",
        LoadKind.MixA => "YCSB A",
        LoadKind.MixB => "YCSB B",
        LoadKind.Scan => "scan",
        _ => "linearizable get",
    } + $", {Callers} caller(s)";

    public override string ToString() =>
        $"{Work}, {Store}: {Measured.PerSecond:N0}/s, p50 {Measured.P50Milliseconds:0.00} ms, "
        + $"p99 {Measured.P99Milliseconds:0.00} ms, servers {ServerMicroseconds?.ToString("0.0") ?? "?"} us, "
        + $"{WrittenKilobytes?.ToString("0.0") ?? "?"} KB written"
        + (Measured.Errors == 0 ? "" : $", {Measured.Errors} ERRORS: {Measured.FirstError}");
}

/// <summary>A table for each load, with a row for each store. Ratios compare with the first store.</summary>
internal sealed class ComparisonReport
{
    private readonly List<ComparedRun> _runs = [];

    public bool HasErrors => _runs.Exists(run => run.Measured.Errors > 0);

    public void Add(ComparedRun run) => _runs.Add(run);

    public void Write(TextWriter output)
    {
        output.WriteLine("Medians (lowest - highest). A ratio is the first row's figure divided by this row's, in the "
            + "same round.");
        foreach (IGrouping<string, ComparedRun> work in _runs.GroupBy(run => run.Work))
        {
            var table = new MarkdownTable(work.Key, "per second", "ratio", "p50 ms", "ratio", "p99 ms",
                "KB written each", "slowest ms", "server us each", "client us each", "errors");
            IGrouping<string, ComparedRun>[] stores = [.. work.GroupBy(run => run.Store)];
            foreach (IGrouping<string, ComparedRun> store in stores) table.Add(Row(store, stores[0]));
            output.WriteLine();
            table.Write(output);
        }
    }

    private static string[] Row(IGrouping<string, ComparedRun> runs, IGrouping<string, ComparedRun> first)
    {
        return
        [
            runs.Key, Figure(run => run.Measured.PerSecond, "N0"), Ratio(run => run.Measured.PerSecond),
            Figure(run => run.Measured.P50Milliseconds, "0.00"), Ratio(run => run.Measured.P50Milliseconds),
            Figure(run => run.Measured.P99Milliseconds, "0.0"), Figure(run => run.WrittenKilobytes, "0.0"),
            Figure(run => run.Measured.SlowestMilliseconds, "0"),
            Figure(run => run.ServerMicroseconds, "0.0"), Figure(run => run.ClientMicroseconds, "0.0"),
            $"{runs.Sum(run => run.Measured.Errors)}",
        ];

        string Figure(Func<ComparedRun, double?> read, string format) => Samples.Of(runs.Select(read)).ToString(format);

        string Ratio(Func<ComparedRun, double?> read) => runs == first
            ? ""
            : Samples.Of(first.Select(read)).DividedBy(Samples.Of(runs.Select(read))).ToString("0.00");
    }
}
