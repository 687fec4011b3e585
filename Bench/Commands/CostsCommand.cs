using System.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>Fits the simulator's costs to real silos with 1, 8 and 256 busy groups, and measures 64 for it to predict.</summary>
internal static class CostsCommand
{
    private const int Callers = 256;
    private const string Batches = "raft.write_batches", Entries = "raft.proposed_batches";
    private const string Turns = "raft.replica_turns", Ticks = "raft.replica_ticks";

    private static readonly CartStorage[] s_storages =
        [CartStorage.Raft, CartStorage.Raft8Groups, CartStorage.Raft64Groups, CartStorage.Raft256Groups];

    public static Command Create(BenchOptions options)
    {
        Option<int> warmUp = BenchOptions.Count("--warmup", 1, 600, "The longest warm-up, in seconds.", 90);
        Option<int> runs = BenchOptions.Count("--runs", 1, 1000, "Rounds.", 8);
        var command = new Command("costs", "What a grain's write costs three silos with 1 to 256 busy groups, and the simulator's "
            + "costs that fit this best.") { warmUp, runs, options.Data };
        command.SetAction(async (parsed, token) =>
        {
            // A simulated node pays for work. Threads that spin while they wait for it would be counted as a cost of frames.
            Environment.SetEnvironmentVariable("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
            await using var cluster = new CartCluster(parsed.GetValue(options.Data)!, connections: 1);
            Console.WriteLine(MachineFacts.Describe(parsed.GetValue(options.Data)!));
            await cluster.StartAsync(s_storages, sharesJson: false, token);
            var writes = new CartLoad(default, Callers, Activates: false, Seconds: 0.5) { Grains = 3072, Settles = false };
            foreach (CartStorage storage in s_storages) await cluster.RunAsync(writes with { Storage = storage, Fills = true }, token);
            await GrainStateCommand.WarmUpAsync(cluster, s_storages, [writes], TimeSpan.FromSeconds(parsed.GetValue(warmUp)), token);
            List<Sample> samples = [];
            for (int round = 0; round < parsed.GetValue(runs); round++)
            {
                foreach (CartStorage storage in s_storages.Shuffle())
                {
                    foreach (CartLoad load in VariantsOf(writes with { Storage = storage })) samples.Add(await MeasureAsync(cluster, load, token));
                    await cluster.RunAsync(writes with { Storage = storage, Callers = 1, Seconds = 0, Settles = true }, token);
                }
            }
            Print(samples);
        });
        return command;
    }

    /// <summary>
    /// With more callers, the entries share fewer frames, which tells their costs apart. A silo that only holds replicas
    /// tells their cost from that of the calls.
    /// </summary>
    private static IEnumerable<CartLoad> VariantsOf(CartLoad load) =>
        from callers in (int[])[4 * Callers, Callers, Callers / 4]
        from usesOneSilo in (bool[])[true, false]
        select load with { Callers = callers, UsesOneSilo = usesOneSilo };

    private static async Task<Sample> MeasureAsync(CartCluster cluster, CartLoad load, CancellationToken token)
    {
        Dictionary<string, double>[] before = await cluster.CountAsync(token);
        CartRun run = await cluster.RunAsync(load, token);
        return new Sample(load, run.PerSecond, [.. (await cluster.CountAsync(token)).Zip(before, (now, then) =>
            now.ToDictionary(count => count.Key, count => (count.Value - then[count.Key]) / run.Calls))]);
    }

    private static void Print(List<Sample> samples)
    {
        var table = new MarkdownTable("busy groups", "writes/s", "processor us a write", "requests", "entries", "frames", "flushes", "turns", "ticks");
        foreach (var same in samples.Where(sample => sample.Load is { UsesOneSilo: false, Callers: Callers }).GroupBy(sample => sample.Load.Groups).OrderBy(same => same.Key))
        {
            table.Add([$"{same.Key}", $"{Median(same.Select(sample => sample.Rate)):N0}",
                .. new[] { SiloCounts.Microseconds, Batches, Entries, SiloCounts.LinkWrites, SiloCounts.Flushes, Turns, Ticks }
                    .Select(name => $"{Median(same.Select(sample => sample.Total(name))):0.##}")]);
        }
        table.Write(Console.Out);
        Sample[] fitted = [.. samples.Where(sample => sample.Load.Groups != 64)];
        double[] costs = LeastSquares.FitNonNegative([.. fitted.SelectMany(Equations)]);
        Console.WriteLine($"Fitted without 64 groups, in us: Call: {costs[0] + costs[1]:0.#}, Operation: {costs[2]:0.#}, "
            + $"Request: {costs[3]:0.#}, Frame: {costs[4]:0.#}, Turn: {costs[5]:0.#}, Tick: {costs[6]:0.#}, "
            + $"Flush: {fitted.Sum(sample => sample.Total(SiloCounts.FlushMicroseconds)) / fitted.Sum(sample => sample.Total(SiloCounts.Flushes)):0.#}");
    }

    /// <summary>For each silo: how much of each kind of work it did for a write, and how long that took.</summary>
    private static IEnumerable<(double[] Counts, double Sum)> Equations(Sample sample) => sample.Silos.Select((silo, number) =>
    {
        double hosted = !sample.Load.UsesOneSilo ? 1.0 / CartSilo.Count : number == 1 ? 1 : 0;
        // A silo reads about as many frames as it writes.
        double[] counts = [number == 0 ? 1 : 0, hosted, 1, silo[Batches] + (hosted * sample.Total(Batches)),
            2 * silo[SiloCounts.LinkWrites], silo[Turns], silo[Ticks]];
        return (counts, silo[SiloCounts.Microseconds] - silo[SiloCounts.FlushMicroseconds]);
    });

    private static double Median(IEnumerable<double> values) => values.Order().ToArray() is var sorted ? sorted[sorted.Length / 2] : 0;

    /// <param name="Silos">The counts for each write.</param>
    private sealed record Sample(CartLoad Load, double Rate, Dictionary<string, double>[] Silos)
    {
        public double Total(string name) => Silos.Sum(silo => silo[name]);
    }
}
