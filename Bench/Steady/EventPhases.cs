using System.Diagnostics;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>Measures what callers notice while servers stop, start and join.</summary>
/// <param name="progress">Gets the slowest call of each second, which shows when the pauses were.</param>
internal sealed class EventPhases(int rate, TextWriter progress, CancellationToken token)
{
    private const int AddedGroups = 4;

    /// <summary>The calls run for this long before a server stops, and after it has returned.</summary>
    private static readonly TimeSpan s_margin = TimeSpan.FromSeconds(3);

    private readonly MarkdownTable _table = new(
        "event", "store", "seconds", "calls/s", "p50 ms", "p99 ms", "p99.9 ms", "slowest ms", "failed calls");

    public bool HasFailures { get; private set; }

    /// <summary>Stops each server with SIGTERM, and starts it again.</summary>
    public async Task RestartAsync(SteadyLoad load)
    {
        CallTimes times = await RunDuringAsync(load, async () =>
        {
            var clock = Stopwatch.StartNew();
            for (int server = 0; server < ISteadyStore.Servers; server++)
            {
                await Task.Delay(s_margin, token);
                TimeSpan began = clock.Elapsed;
                await load.Store.StopAsync(server, kills: false, token);
                TimeSpan ended = clock.Elapsed;
                await load.Store.ResumeAsync(server, token);
                progress.WriteLine($"server {server + 1} stopped from {began.TotalSeconds:0.0} to "
                    + $"{ended.TotalSeconds:0.0} s, and was back at {clock.Elapsed.TotalSeconds:0.0} s");
            }
            await Task.Delay(s_margin, token);
        });
        Add("rolling restart", load, times, 0, times.Seconds);
    }

    /// <summary>Kills the server that leads the most data at the peak rate. It returns after the measurement.</summary>
    public async Task KillAsync(SteadyLoad load)
    {
        int victim = await load.Store.FindLeaderAsync(token);
        var clock = Stopwatch.StartNew();
        Task<Measurement> running = load.RunAtPeakAsync(token);
        await Task.Delay(s_margin, token);
        await load.Store.StopAsync(victim, kills: true, token);
        Measurement run = await running;
        HasFailures |= run.Errors > 0;
        _table.Add("leader killed at the peak rate", load.Store.Name, $"{clock.Elapsed.TotalSeconds:0}",
            $"{run.PerSecond:N0}", $"{run.P50Milliseconds:0.00}", $"{run.P99Milliseconds:0.0}",
            $"{run.P999Milliseconds:0.0}", $"{run.SlowestMilliseconds:0}",
            run.Errors == 0 ? "none" : $"{run.Errors:N0}, such as: {run.FirstError}");
        await load.Store.ResumeAsync(victim, token);
    }

    /// <summary>Adds a silo and groups. The measurement ends with the controller's last move.</summary>
    /// <param name="before">How long the calls are measured first, for comparison.</param>
    public async Task GrowAsync(SteadyLoad load, SteadySilos silos, TimeSpan before)
    {
        (TimeSpan joined, TimeSpan balanced) = (default, default);
        CallTimes times = await RunDuringAsync(load, async () =>
        {
            var clock = Stopwatch.StartNew();
            await Task.Delay(before, token);
            await silos.JoinAsync(token);
            joined = clock.Elapsed;
            await silos.AddGroupsAsync(AddedGroups, token);
            TimeSpan quiet = await silos.WaitForBalanceAsync(newest: ISteadyStore.Servers, token);
            balanced = clock.Elapsed - quiet;
        });
        (int start, int middle) = ((int)before.TotalSeconds, (int)joined.TotalSeconds);
        int end = (int)balanced.TotalSeconds + 1;
        Add("before a silo joins", load, times, 0, start);
        Add($"a silo joins, and {AddedGroups} groups are added", load, times, start, end);
        Add("of that: the silo starts", load, times, start, middle);
        Add("of that: splits and moves", load, times, middle, end);
    }

    public void Write(TextWriter output)
    {
        output.WriteLine();
        _table.Write(output);
    }

    private async Task<CallTimes> RunDuringAsync(SteadyLoad load, Func<Task> work)
    {
        Task working = work();
        CallTimes times = await load.At(rate).RunAsync(working, token);
        progress.WriteLine($"{load.Store.Name}, {times.DescribeSeconds()}");
        await working;
        return times;
    }

    private void Add(string name, SteadyLoad load, CallTimes times, int start, int end)
    {
        LatencyHistogram latency = times.Latency(kind: null, start, end);
        Dictionary<string, int> failures = times.Failures(start, end);
        HasFailures |= times.Failures().Count > 0;
        _table.Add(name, load.Store.Name, $"{end - start}", $"{rate:N0}", $"{latency.QuantileMilliseconds(0.5):0.00}",
            $"{latency.QuantileMilliseconds(0.99):0.0}", $"{latency.QuantileMilliseconds(0.999):0.0}",
            $"{latency.QuantileMilliseconds(1):0}", CallTimes.Describe(failures));
    }
}
