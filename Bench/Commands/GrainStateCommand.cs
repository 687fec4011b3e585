using System.CommandLine;
using System.Text.Json;

namespace Orleans.Raft.Bench;

/// <summary>Compares an ordinary application on the store with the same on Redis, and on ADO.NET with PostgreSQL.
/// </summary>
internal static class GrainStateCommand
{
    private const int WarmUpSteps = 8;

    public static Command Create(BenchOptions options)
    {
        Option<int> callers = BenchOptions.Count("--clients", 1, 10_000, "Callers at once.", 256);
        Option<int> seconds = BenchOptions.Count("--seconds", 1, 600, "How long each run takes.", 4);
        Option<int> warmUp = BenchOptions.Count("--warmup", 1, 600, "Seconds of load on each storage at first.", 40);
        Option<int> runs = BenchOptions.Count("--runs", 1, 1000, "Rounds; medians are printed.", 5);
        Option<int> connections = BenchOptions.Count("--connections", 1, 32, "Of each silo to PostgreSQL.", 12);
        var storages = new Option<CartStorage[]>("--storages")
        {
            Description = "The last one is what the others are compared with.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [CartStorage.Raft, CartStorage.AdoNet, CartStorage.Redis],
        };
        var command = new Command("grain-state", "Writes and activations of grains on three silos with default "
            + "settings, for each storage. Silos and servers are started for it, and removed afterwards.")
        {
            storages, callers, seconds, warmUp, runs, connections, options.Data,
        };
        command.SetAction(async (parsed, token) =>
        {
            CartStorage[] chosen = [.. parsed.GetValue(storages)!.Distinct()];
            var writes = new CartLoad(parsed.GetValue(callers), Activates: false, parsed.GetValue(seconds));
            await using var clusters = new CartClusters(parsed.GetValue(options.Data)!, parsed.GetValue(connections));
            Console.WriteLine(MachineFacts.Describe(parsed.GetValue(options.Data)!));
            foreach (CartStorage storage in chosen)
                await WarmUpAsync(clusters, storage, writes with { Seconds = parsed.GetValue(warmUp) }, token);
            await CompareAsync(clusters, chosen, writes, parsed.GetValue(runs), token);
        });
        return command;
    }

    /// <summary>A hidden command that runs one silo, in a process of its own.</summary>
    public static Command CreateStep<T>(string name, Func<T, CancellationToken, Task> run)
    {
        var silo = new Argument<string>("silo");
        var command = new Command(name) { silo };
        command.Hidden = true;
        command.SetAction((parsed, token) => run(JsonSerializer.Deserialize<T>(parsed.GetValue(silo)!)!, token));
        return command;
    }

    private static async Task WarmUpAsync(
        CartClusters clusters, CartStorage storage, CartLoad load, CancellationToken token)
    {
        await clusters.StartAsync(storage, token);
        CartLoad step = load with { Seconds = load.Seconds / WarmUpSteps };
        List<string> rates = [];
        while (rates.Count < WarmUpSteps) rates.Add($"{(await clusters.RunAsync(storage, step, token)).PerSecond:N0}");
        Console.WriteLine($"{storage}, writes/s after the start, {step.Seconds} s each: {string.Join("  ", rates)}");
    }

    private static async Task CompareAsync(
        CartClusters clusters, CartStorage[] storages, CartLoad writes, int rounds, CancellationToken token)
    {
        var table = new MarkdownTable("work", "storage", "calls/s", "p50 ms", "p99 ms", "slowest ms",
            $"times {storages[^1]}");
        foreach (CartLoad load in (CartLoad[])[writes, writes with { Callers = 1 }, writes with { Activates = true }])
        {
            // Activation runs code that the writes have not warmed.
            foreach (CartStorage storage in load.Activates ? storages : [])
                await clusters.RunAsync(storage, load with { Seconds = 4 * load.Seconds }, token);
            var runs = storages.ToDictionary(storage => storage, _ => new List<CartRun>());
            for (int round = 0; round < rounds; round++)
                foreach (CartStorage storage in storages)
                    runs[storage].Add(await clusters.RunAsync(storage, load, token));
            foreach ((CartStorage storage, List<CartRun> own) in runs)
            {
                Samples rates = Of(own, run => run.PerSecond);
                table.Add(
                    [$"{load.Callers} {(load.Activates ? "activate" : "write")}", $"{storage}", rates.ToString("N0"),
                    Of(own, run => run.P50Milliseconds).ToString("0.00"), Of(own, run => run.P99Milliseconds)
                        .ToString("0.0"),
                    $"{own.Max(run => run.MostMilliseconds):0}",
                    rates.DividedBy(Of(runs[storages[^1]], run => run.PerSecond)).ToString("0.00")]);
            }
        }
        Console.WriteLine();
        table.Write(Console.Out);
    }

    private static Samples Of(List<CartRun> runs, Func<CartRun, double?> figure) => Samples.Of(runs.Select(figure));
}
