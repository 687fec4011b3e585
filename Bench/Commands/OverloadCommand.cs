using System.CommandLine;
using System.Diagnostics;

namespace Orleans.Raft.Bench;

/// <summary>Gives three silos far more callers than they can serve, and shows what that does to them.</summary>
internal static class OverloadCommand
{
    private const int UsualCallers = 256;

    private static readonly TimeSpan LongestRecovery = TimeSpan.FromSeconds(60);

    public static Command Create(BenchOptions options)
    {
        Option<int> bytes = BenchOptions.Count("--bytes", 200, 1_000_000, "Of a state or value.", 16_000);
        Option<int> grains = BenchOptions.Count("--grains", 1000, 100_000, "Grains, and the callers of the last step.", 20_000);
        Option<int> warmUp = BenchOptions.Count("--warmup", 1, 600, "The longest warm-up, in seconds.", 40);
        var storage = new Option<CartStorage>("--storage") { Description = "Where the states are kept." };
        var puts = new Option<bool>("--puts") { Description = "Calls IKvGrain.Put instead of writing states." };
        var command = new Command("overload", "Writes of 256, 4,000 and 20,000 callers at once, who repeat a failed call immediately.")
        {
            storage, puts, bytes, grains, warmUp, options.Open, options.Data,
        };
        command.SetAction(async (parsed, token) =>
        {
            await using var cluster = new CartCluster(parsed.GetValue(options.Data)!, connections: 12)
            {
                IsClosed = !parsed.GetValue(options.Open),
            };
            Console.WriteLine(MachineFacts.Describe(parsed.GetValue(options.Data)!));
            await cluster.StartAsync([parsed.GetValue(storage)], sharesJson: true, token);
            var usual = new CartLoad(parsed.GetValue(storage), UsualCallers, Activates: false, Seconds: 6)
            {
                Bytes = parsed.GetValue(bytes), Grains = parsed.GetValue(grains), Puts = parsed.GetValue(puts), Settles = false,
            };
            await GrainStateCommand.WarmUpAsync(cluster, [usual.Storage], [usual with { Grains = 0, Seconds = 1 }],
                TimeSpan.FromSeconds(parsed.GetValue(warmUp)), token);
            await MeasureAsync(cluster, usual, token);
        });
        return command;
    }

    private static async Task MeasureAsync(CartCluster cluster, CartLoad usual, CancellationToken token)
    {
        var table = new MarkdownTable("callers", "writes/s", "against 256", "failed calls", "elections", "dead silos",
            "a silo's peak MB", "collections, s", "normal after s");
        CartLoad probe = usual with { Callers = 1, Grains = 0, Seconds = 0.25 };
        double normal = (await cluster.RunAsync(probe with { Seconds = 2 }, token)).P99Milliseconds;
        CartLoad[] loads = [usual with { Fills = true }, usual, usual with { Callers = usual.Grains / 5, Seconds = 8 },
            usual with { Callers = usual.Grains, HasOneGrainEach = true, Seconds = 10 }, usual];
        List<(CartLoad Load, double Rate, string[] Cells)> rows = [];
        foreach (CartLoad load in loads)
        {
            Dictionary<string, double>[] before = await cluster.CountAsync(token);
            CartRun run = await cluster.TryRunAsync(load, token);
            var clock = Stopwatch.StartNew();
            TimeSpan recovery;
            do recovery = clock.Elapsed;
            while (await cluster.TryRunAsync(probe, token) is var after && !(after.Calls > 0 && after.P50Milliseconds <= normal)
                && recovery < LongestRecovery);
            // The filling ends in a split, whose copy would halve the rate of whichever row comes next.
            if (load.Fills) await cluster.WaitForQuietDisksAsync(TimeSpan.FromSeconds(2), token);
            Dictionary<string, double>[] counts = await cluster.CountAsync(token);
            rows.Add((load, run.PerSecond,
                [CallTimes.Describe(run.Failures),
                $"{Added(before, counts, "raft.timeout_elections")}",
                $"{counts.Max(silo => silo[SiloCounts.DeadSilos])}",
                $"{counts.Max(silo => silo[SiloCounts.PeakBytes]) / 1e6:N0}",
                $"{Added(before, counts, SiloCounts.PausedSeconds):0.0}", $"{recovery.TotalSeconds:0.0}"]));
        }
        // A compaction can lower one such row, which would flatter the others.
        double best = rows.Where(row => row.Load == usual).Max(row => row.Rate);
        foreach ((CartLoad load, double rate, string[] cells) in rows)
            table.Add([load.Fills ? "filling" : $"{load.Callers:N0}", $"{rate:N0}", load.Fills ? "" : $"{rate / best:0.00}", .. cells]);
        table.Write(Console.Out);
    }

    /// <summary>By how much a counter has grown on all silos together.</summary>
    private static double Added(Dictionary<string, double>[] before, Dictionary<string, double>[] after, string name) =>
        after.Sum(silo => silo[name]) - before.Sum(silo => silo[name]);
}
