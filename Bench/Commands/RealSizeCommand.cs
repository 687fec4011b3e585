using System.CommandLine;
using System.Diagnostics;

namespace Orleans.Raft.Bench;

/// <summary>The main benchmark: as many grain states as a small team stores in its first month.</summary>
internal static class RealSizeCommand
{
    private const int Callers = 256;
    private const string AppliedEntries = "raft.applied_entries";

    /// <summary>A restarted silo has replayed its log once it has applied nothing for this long.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(2);

    public static Command Create(BenchOptions options)
    {
        Option<int> bytes = BenchOptions.Count("--bytes", 200, 1_000_000, "Of a state.", 4000);
        Option<int> grains = BenchOptions.Count("--grains", 3 * Callers, 10_000_000, "Of each storage.", 100_000);
        Option<int> warmUp = BenchOptions.Count("--warmup", 1, 600, "The longest warm-up, in seconds.", 30);
        Option<int> seconds = BenchOptions.Count("--seconds", 1, 600, "The length of a turn.", 20);
        Option<int> runs = BenchOptions.Count("--runs", 2, 1000, "Turns of each storage.", 6);
        Option<int> memory = BenchOptions.Count("--memory", 0, 1 << 20, "MemoryLimit in MiB; 0 for the default.", 0);
        Option<int[]> rates = BenchOptions.Rates("Their turns follow those of the 256 callers.");
        Option<int> rateSeconds = BenchOptions.Count("--rate-seconds", 1, 600, "The length of a turn at a rate.", 20);
        var storages = new Option<CartStorage[]>("--storages")
        {
            Description = "The last one is what the others are compared with.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory =
                _ => [CartStorage.Raft, CartStorage.AdoNet, CartStorage.RedisReplicated, CartStorage.Redis],
        };
        var command = new Command("real-size", "Writes to 100,000 grain states of 4 KB on three silos, for two minutes "
            + "with each storage, and then the restart of a killed silo.")
        {
            storages, bytes, grains, warmUp, seconds, runs, memory, rates, rateSeconds, options.Open, options.Data,
        };
        command.SetAction(async (parsed, token) =>
        {
            CartStorage[] chosen = [.. parsed.GetValue(storages)!.Distinct()];
            var writes = new CartLoad(chosen[0], Callers, Activates: false, parsed.GetValue(seconds))
            {
                Bytes = parsed.GetValue(bytes), Grains = parsed.GetValue(grains),
            };
            await using var cluster = new CartCluster(parsed.GetValue(options.Data)!, connections: 12)
            {
                IsClosed = !parsed.GetValue(options.Open),
                MemoryLimit = parsed.GetValue(memory) is > 0 and var limit ? limit : null,
            };
            Console.WriteLine(MachineFacts.Describe(parsed.GetValue(options.Data)!));
            await cluster.StartAsync(chosen, sharesJson: true, token);
            await GrainStateCommand.WarmUpAsync(cluster, chosen, [writes with { Grains = 0, Seconds = 1 }],
                TimeSpan.FromSeconds(parsed.GetValue(warmUp)), token);
            var comparison = new CartComparison(cluster, chosen);
            await comparison.AddAsync(writes, parsed.GetValue(runs), token);
            CartLoad steady = writes with { Seconds = parsed.GetValue(rateSeconds) };
            foreach (int rate in parsed.GetValue(rates)!)
                await comparison.AddAsync(steady with { Rate = rate }, parsed.GetValue(runs), token);
            comparison.Write(Console.Out);
            Dictionary<string, double>[] counts = await cluster.CountAsync(token);
            Console.WriteLine("A silo's peak memory, with the grains of all storages: "
                + $"{counts.Max(silo => silo[SiloCounts.PeakBytes]) / 1e6:N0} MB. "
                + $"Elections since the start: {counts.Sum(silo => silo["raft.timeout_elections"])}.");
            await MeasureRestartAsync(cluster, token);
        });
        return command;
    }

    private static async Task MeasureRestartAsync(CartCluster cluster, CancellationToken token)
    {
        var clock = Stopwatch.StartNew();
        await cluster.RestartLastSiloAsync(token);
        (TimeSpan started, TimeSpan replayed, double entries) = (clock.Elapsed, clock.Elapsed, -1);
        while (clock.Elapsed - replayed < QuietTime)
        {
            // An idle store's jobs write a few entries too.
            double applied = (await cluster.CountAsync(token))[^1][AppliedEntries];
            if (applied > entries + 10) replayed = clock.Elapsed;
            entries = applied;
            await Task.Delay(QuietTime / 8, token);
        }
        Console.WriteLine($"A killed silo has started again after {started.TotalSeconds:0.0} s, "
            + $"and replayed {entries:N0} entries after {replayed.TotalSeconds:0.0} s.");
    }
}
