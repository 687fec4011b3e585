using System.Diagnostics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>The measurements of a store that is larger than its silos' memory.</summary>
internal sealed class LargeStore(ScaleCluster cluster, ScalePlan plan, CancellationToken cancellationToken)
{
    private readonly ScaleRows _rows = new(cluster.Store, plan.Keys, plan.ValueBytes);

    public async Task FillAsync()
    {
        ScaleMeter meter = await ScaleMeter.StartAsync(cluster, cancellationToken);
        await _rows.FillAsync(cancellationToken);
        Console.WriteLine($"fill: {plan.Keys:N0} rows in {meter.Seconds:0} s, {plan.Keys / meter.Seconds:N0}/s; "
            + $"{await meter.DescribeAsync(cancellationToken)}; {VictimBytes() / 1e6:N0} MB on one silo's disk");
    }

    /// <summary>Random puts and gets, half each.</summary>
    /// <param name="isCold">Whether the engine's files are evicted from the page cache every second.</param>
    public async Task RandomAsync(bool isCold)
    {
        // A leader that the controller moves would count as an election.
        await cluster.Administration.AdministerAsync(new SwitchBalanceRequest(On: false), cancellationToken);
        if (plan.WarmUp > TimeSpan.Zero) await _rows.RunAsync(plan.Clients, plan.WarmUp, 0.5, cancellationToken);
        ScaleMeter meter = await ScaleMeter.StartAsync(cluster, cancellationToken);
        Task<Measurement> load = _rows.RunAsync(plan.Clients, plan.Duration, putShare: 0.5, cancellationToken);
        while (isCold && !load.IsCompleted)
        {
            PageCache.Evict(cluster.DataDirectory, "*.sst");
            PageCache.Evict(cluster.DataDirectory, "*.blob");
            await Task.WhenAny(load, Task.Delay(TimeSpan.FromSeconds(1), cancellationToken));
        }
        Measurement result = await load;
        Console.WriteLine($"{(isCold ? "cold" : "random")}: {plan.Duration.TotalSeconds:0} s, {result.PerSecond:N0}/s, "
            + $"p50 {result.P50Milliseconds:0.0} ms, p99 {result.P99Milliseconds:0.0} ms, slowest "
            + $"{result.SlowestMilliseconds:N0} ms, {Errors([result])}; {await meter.DescribeAsync(cancellationToken)}");
        await cluster.Administration.AdministerAsync(new SwitchBalanceRequest(On: true), cancellationToken);
    }

    /// <summary>Kills a silo under load, evicts its files, and starts it again while the others serve.</summary>
    public async Task RestartAsync()
    {
        ClusterStatus? status = null;
        await _rows.RunDuringAsync(KillAsync(), plan.Clients, cancellationToken);
        PageCache.Evict(cluster.VictimDirectory);
        Task<string> start = StartAsync();
        List<Measurement> load = await _rows.RunDuringAsync(start, plan.Bystanders, cancellationToken);
        Console.WriteLine($"restart: {await start}; {Describe(load)}");

        async Task KillAsync()
        {
            await Task.Delay(plan.WarmUp, cancellationToken);
            status = await cluster.Administration.GetStatusAsync(cancellationToken);
            cluster.Silos.Kill(ScaleCluster.Victim);
        }

        async Task<string> StartAsync()
        {
            var watch = Stopwatch.StartNew();
            cluster.Silos.StartMissing();
            await cluster.Silos.ReadyAsync(cancellationToken);
            double ready = watch.Elapsed.TotalSeconds;
            await cluster.ReadThroughAsync(ScaleCluster.Victim, status!, cancellationToken);
            double serves = watch.Elapsed.TotalSeconds;
            await cluster.WaitForVictimAsync(status!, TimeSpan.FromMilliseconds(200), cancellationToken);
            ProcessUse use = ProcessUse.Of(cluster.Silos.ProcessIdOf(ScaleCluster.Victim));
            return $"ready after {ready:0.0} s, serves after {serves:0.0} s, has applied its log after "
                + $"{watch.Elapsed.TotalSeconds:0.0} s; {use.ReadBytes / 1e6:N0} MB read from the device, "
                + $"peak resident {use.PeakBytes >> 20:N0} MiB";
        }
    }

    /// <summary>Kills a silo, deletes its directory, and starts it again while the others serve.</summary>
    public async Task RefillAsync()
    {
        // The elections that replace the killed leaders, and leaders that the controller moves, are not the refill's.
        await cluster.Administration.AdministerAsync(new SwitchBalanceRequest(On: false), cancellationToken);
        ClusterStatus status = await cluster.Administration.GetStatusAsync(cancellationToken);
        cluster.Silos.Kill(ScaleCluster.Victim);
        cluster.EmptyVictimDisk();
        await cluster.ReadThroughAsync(silo: 0, status, cancellationToken);
        PageCache.Evict(cluster.DataDirectory);
        cluster.Silos.StartMissing();
        ScaleMeter meter = await ScaleMeter.StartAsync(cluster, cancellationToken);
        (double joined, double whole) = (0, 0);
        List<Measurement> load = await _rows.RunDuringAsync(WaitAsync(), plan.Bystanders, cancellationToken);
        double megabytes = (double)plan.Keys * plan.RowBytes / 1e6;
        Console.WriteLine($"refill: the silo joins after {joined:0.0} s, and gets {megabytes:N0} MB of keys and values in "
            + $"{whole - joined:0.0} s more, {megabytes / (whole - joined):0.0} MB/s; {Describe(load)}; "
            + await meter.DescribeAsync(cancellationToken));
        await cluster.Silos.ReadyAsync(cancellationToken);
        List<Measurement> after = await _rows.RunDuringAsync(Task.Delay(TimeSpan.FromSeconds(5), cancellationToken), plan.Bystanders, cancellationToken);
        Console.WriteLine($"p99 of the callers, median of the seconds: {P99([.. load.TakeLast(1 + (int)(whole - joined))]):0.0} ms during the "
            + $"refill, {P99(after):0.0} ms after it");
        await cluster.Administration.AdministerAsync(new SwitchBalanceRequest(On: true), cancellationToken);

        async Task WaitAsync()
        {
            var period = TimeSpan.FromMilliseconds(250);
            await cluster.WaitForLearnerAsync(period, cancellationToken);
            joined = meter.Seconds;
            await cluster.WaitForVictimAsync(status, period, cancellationToken);
            whole = meter.Seconds;
        }
    }

    /// <summary>Counts the failed calls, and quotes one.</summary>
    public static string Errors(IReadOnlyList<Measurement> loads) => $"{loads.Sum(load => load.Errors)} errors"
        + (loads.FirstOrDefault(load => load.Errors > 0) is { } failed ? $" ({failed.FirstError})" : "");

    public static double P99(List<Measurement> seconds) =>
        seconds.Select(second => second.P99Milliseconds).Order().ElementAt(seconds.Count / 2);

    private string Describe(List<Measurement> seconds) =>
        $"{plan.Bystanders} callers meanwhile: {seconds.Average(second => second.PerSecond):N0}/s, slowest "
        + $"{seconds.Max(second => second.SlowestMilliseconds):N0} ms, {Errors(seconds)}";

    private long VictimBytes() => new DirectoryInfo(cluster.VictimDirectory)
        .EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0);
}
