using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>Lets stores take turns at fixed rates. Each round begins with another store.</summary>
/// <param name="progress">Gets a line for each turn.</param>
internal sealed class RatePhase(IReadOnlyList<SteadyLoad> loads, TimeSpan duration, TextWriter progress)
{
    /// <summary>This unmeasured load wakes a store, and lets the previous one finish its background work.</summary>
    private static readonly TimeSpan s_leadIn = TimeSpan.FromSeconds(1);

    private static readonly (string Name, int? Kind)[] s_kinds =
        [("all", null), ("put", SteadyLoad.Put), ("get", SteadyLoad.Get)];

    private readonly List<Turn> _turns = [];

    /// <param name="Used">The processor time of the store's servers.</param>
    /// <param name="UsedByOthers">That of the other stores, which were waiting for their turns.</param>
    private sealed record Turn(string Store, int Rate, CallTimes Times, TimeSpan Used, TimeSpan UsedByOthers)
    {
        public double? Microseconds => CpuTimes.Each(Used, Times.Latency().Count);
    }

    public bool HasFailures => _turns.Exists(turn => turn.Times.Failures().Count > 0);

    public async Task RunAsync(IEnumerable<int> rates, int rounds, TextWriter output, CancellationToken token)
    {
        foreach (int rate in rates)
        {
            for (int round = 0; round < rounds; round++)
            {
                for (int place = 0; place < loads.Count; place++)
                    await MeasureAsync(loads[(round + place) % loads.Count], rate, token);
            }
            Write(rate, output);
        }
    }

    private static string Ratio(Turn[] turns, Turn[] first, Func<Turn, double?> read) => turns == first
        ? ""
        : Samples.Of(first.Select(read)).DividedBy(Samples.Of(turns.Select(read))).ToString("0.00");

    private async Task MeasureAsync(SteadyLoad load, int rate, CancellationToken token)
    {
        await load.At(rate).RunAsync(s_leadIn, token);
        (TimeSpan own, TimeSpan others) = (load.Store.ProcessorTime, UsedByOthers());
        CallTimes times = await load.At(rate).RunAsync(duration, token);
        _turns.Add(new Turn(load.Store.Name, rate, times, load.Store.ProcessorTime - own, UsedByOthers() - others));
        LatencyHistogram all = times.Latency();
        progress.WriteLine($"{rate} calls/s, {load.Store.Name}: "
            + $"p99 {all.QuantileMilliseconds(0.99):0.0} ms, p99.9 {all.QuantileMilliseconds(0.999):0.0} ms, "
            + $"servers {_turns[^1].Microseconds:0} us, {times.DescribeSeconds()}");

        TimeSpan UsedByOthers() =>
            TimeSpan.FromTicks(loads.Where(other => other != load).Sum(other => other.Store.ProcessorTime.Ticks));
    }

    private void Write(int rate, TextWriter output)
    {
        Turn[][] stores =
            [.. _turns.Where(turn => turn.Rate == rate).GroupBy(turn => turn.Store, (_, turns) => turns.ToArray())];
        var latencies = new MarkdownTable(
            $"{rate:N0} calls a second", "calls", "p50 ms", "p99 ms", "ratio", "p99.9 ms", "ratio", "slowest ms");
        foreach ((string name, int? kind, Turn[] turns) in
            from calls in s_kinds from turns in stores select (calls.Name, calls.Kind, turns))
        {
            latencies.Add(turns[0].Store, name, Figure(0.5, "0.00"), Figure(0.99, "0.0"),
                Ratio(turns, stores[0], Quantile(0.99)), Figure(0.999, "0.0"), Ratio(turns, stores[0], Quantile(0.999)),
                Figure(1, "0"));

            Func<Turn, double?> Quantile(double share) => turn => turn.Times.Latency(kind).QuantileMilliseconds(share);

            string Figure(double share, string format) => Samples.Of(turns.Select(Quantile(share))).ToString(format);
        }
        var costs = new MarkdownTable($"{rate:N0} calls a second", "server us each", "ratio", "failed calls",
            "the waiting stores, % of a core");
        foreach (Turn[] turns in stores)
        {
            costs.Add(turns[0].Store, Samples.Of(turns.Select(turn => turn.Microseconds)).ToString("N0"),
                Ratio(turns, stores[0], turn => turn.Microseconds),
                $"{turns.Sum(turn => turn.Times.Failures().Values.Sum())}",
                Samples.Of(turns.Select(turn => (double?)(100 * turn.UsedByOthers / duration))).ToString("0"));
        }
        foreach (MarkdownTable table in (MarkdownTable[])[latencies, costs])
        {
            output.WriteLine();
            table.Write(output);
        }
    }
}
