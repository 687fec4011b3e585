using System.Diagnostics;

namespace Orleans.Raft.Bench;

/// <summary>Measures stores that have neither data nor a client.</summary>
internal static class RestPhases
{
    private static readonly TimeSpan s_idleWindow = TimeSpan.FromSeconds(20);

    /// <summary>Starts new servers of each store in turn, while nothing else runs.</summary>
    public static async Task MeasureStartAsync(
        IReadOnlyList<Func<ISteadyStore>> stores, int rounds, TextWriter output, CancellationToken token)
    {
        List<(string Name, double Seconds)> starts = [];
        for (int round = 0; round < rounds; round++)
        {
            foreach (Func<ISteadyStore> create in stores)
            {
                await using ISteadyStore store = create();
                var clock = Stopwatch.StartNew();
                await store.StartAsync(token);
                starts.Add((store.Name, clock.Elapsed.TotalSeconds));
            }
        }
        Write(starts, "three new servers serve after, s", output);
    }

    /// <summary>Measures the processor time of each store around the moment at which it reaches an age.</summary>
    /// <param name="stores">Each with the time since it began to serve.</param>
    public static async Task MeasureIdleAsync(IEnumerable<(ISteadyStore Store, Stopwatch Age)> stores, TimeSpan age,
        TextWriter output, CancellationToken token)
    {
        TimeSpan window = age < s_idleWindow ? age : s_idleWindow;
        Write(await Task.WhenAll(stores.Select(one => MeasureAsync(one.Store, one.Age))),
            $"three idle servers after {age.TotalSeconds} s, % of a core", output);

        async Task<(string, double)> MeasureAsync(ISteadyStore store, Stopwatch clock)
        {
            if (age - (window / 2) - clock.Elapsed is { Ticks: > 0 } wait) await Task.Delay(wait, token);
            (TimeSpan began, TimeSpan before) = (clock.Elapsed, store.ProcessorTime);
            await Task.Delay(window, token);
            return (store.Name, 100 * (store.ProcessorTime - before) / (clock.Elapsed - began));
        }
    }

    private static void Write(IEnumerable<(string Name, double Value)> runs, string figure, TextWriter output)
    {
        (string Name, Samples Values)[] stores = [.. runs.GroupBy(run => run.Name, run => (double?)run.Value)
            .Select(values => (values.Key, Samples.Of(values)))];
        var table = new MarkdownTable("store", figure, "ratio");
        foreach ((string name, Samples values) in stores)
        {
            table.Add(name, values.ToString("0.0"),
                name == stores[0].Name ? "" : stores[0].Values.DividedBy(values).ToString("0.00"));
        }
        output.WriteLine();
        table.Write(output);
    }
}
