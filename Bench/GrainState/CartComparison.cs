namespace Orleans.Raft.Bench;

/// <summary>Lets storages take turns with a load, and compares each with the last one.</summary>
internal sealed class CartComparison(CartCluster cluster, CartStorage[] storages)
{
    private readonly MarkdownTable _table = new("work", "storage", "calls/s", "p50 ms", "p99 ms", "p99.9 ms",
        "slowest ms", "processor us a call", "KB to disks", "KB on loopback", $"times {storages[^1]}");

    /// <summary>A load at a fixed rate must follow the same load without one, which fills the store.</summary>
    public async Task AddAsync(CartLoad load, int rounds, CancellationToken token)
    {
        var runs = storages.ToDictionary(storage => storage, _ => new List<CartRun>());
        foreach (CartStorage storage in load.Activates || load.Rate > 0 ? [] : storages)
            await cluster.RunAsync(load with { Storage = storage, Fills = true }, token);
        string work = load.Activates ? "activate"
            : load.Bytes == 0 ? "write"
            : $"write {load.Bytes} bytes, {load.Change}";
        for (int round = 0; round < rounds; round++)
            foreach (CartStorage storage in storages.Shuffle())
                runs[storage].Add(await cluster.RunAsync(load with { Storage = storage }, token));
        foreach ((CartStorage storage, List<CartRun> own) in runs)
        {
            double calls = own.Sum(run => run.Calls);
            // PostgreSQL's processes are not counted.
            bool isCounted = storage != CartStorage.AdoNet;
            _table.Add([load.Rate > 0 ? $"{load.Rate}/s {work}" : $"{load.Callers} {work}", $"{storage}",
                $"{calls / own.Sum(run => run.Seconds):N0}",
                $"{Median(own, run => run.P50Milliseconds):0.00}", $"{Median(own, run => run.P99Milliseconds):0.0}",
                $"{Median(own, run => run.P999Milliseconds):0.0}", $"{own.Max(run => run.SlowestMilliseconds):0}",
                isCounted ? $"{own.Sum(run => run.ProcessorTime.TotalMicroseconds) / calls:N0}" : "",
                isCounted && OperatingSystem.IsLinux() ? $"{own.Sum(run => run.DiskBytes) / calls / 1000:0.0}" : "",
                $"{own.Sum(run => run.NetworkBytes) / calls / 1000:0.0}",
                (load.Rate > 0 ? "p99 " : "rate ") + DescribeRatio(
                    [.. own.Zip(runs[storages[^1]], (ours, theirs) => Math.Log(Compared(ours) / Compared(theirs)))])]);
        }

        double Compared(CartRun run) => load.Rate > 0 ? run.P99Milliseconds : run.PerSecond;
    }

    public void Write(TextWriter output) => _table.Write(output);

    private static double Median(List<CartRun> runs, Func<CartRun, double> figure) =>
        runs.Select(figure).Order().ElementAt(runs.Count / 2);

    /// <summary>The geometric mean and its 95 % interval, with an approximation of Student's t.</summary>
    private static string DescribeRatio(double[] logarithms)
    {
        (double mean, int freedom) = (logarithms.Average(), logarithms.Length - 1);
        double error = Math.Sqrt(logarithms.Sum(one => (one - mean) * (one - mean)) / freedom / logarithms.Length);
        return $"{Math.Exp(mean):0.00} +-{100 * (1.96 + (2.7 / freedom)) * error:0} %";
    }
}
