using System.CommandLine;
using System.Diagnostics;
using System.Text.Json;

namespace Orleans.Raft.Bench;

/// <summary>Compares an ordinary application on the store with the same on Redis, and on ADO.NET with PostgreSQL.
/// </summary>
internal static class GrainStateCommand
{
    private const int ColdStepSeconds = 2;

    /// <summary>The JIT compiler counts as quiet if it compiles fewer methods in a round of the warm-up.</summary>
    private const int QuietMethods = 100;

    /// <summary>Under constant load, the compiler's thread would hardly run.</summary>
    private static readonly TimeSpan CompilerPause = TimeSpan.FromSeconds(1);

    public static Command Create(BenchOptions options)
    {
        Option<int> callers = BenchOptions.Count("--clients", 1, 10_000, "Callers at once.", 256);
        Option<int> cold = BenchOptions.Count("--cold", 0, 600, "Seconds of writes to the first storage right after the start.", 0);
        Option<int> warmUp = BenchOptions.Count("--warmup", 1, 600, "The longest warm-up, in seconds.", 180);
        Option<int> runs = BenchOptions.Count("--runs", 2, 1000, "Rounds of writes; activations get a third of them.", 60);
        Option<int> connections = BenchOptions.Count("--connections", 1, 32, "Of each silo to PostgreSQL.", 12);
        Option<int> grains = BenchOptions.Count("--grains", 1, 10_000_000, "Of each storage and size; at least 3 for each caller.", 384);
        var sizes = new CartSizes();
        var storages = new Option<CartStorage[]>("--storages")
        {
            Description = "The last one is what the others are compared with.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [CartStorage.Raft, CartStorage.RaftTwin, CartStorage.RedisReplicated, CartStorage.Redis],
        };
        var command = new Command("grain-state", "Writes and activations of grains on three silos with default "
            + "settings, for each storage in turn. Silos and servers are started for it, and removed afterwards.")
        {
            storages, sizes.Bytes, sizes.Changes, grains, callers, cold, warmUp, runs, connections,
            options.Open, options.Data,
        };
        command.SetAction(async (parsed, token) =>
        {
            CartStorage[] chosen = [.. parsed.GetValue(storages)!.Distinct()];
            var writes = new CartLoad(chosen[0], parsed.GetValue(callers), Activates: false, Seconds: 0.2) { Grains = parsed.GetValue(grains) };
            CartLoad[] sized = sizes.LoadsOf(parsed, writes), loads = sized is not [] ? sized
                : [writes, writes with { Callers = 1, Grains = 0, Seconds = 0.06 }, writes with { Activates = true, Seconds = 0.4 }];
            await using var cluster = new CartCluster(parsed.GetValue(options.Data)!, parsed.GetValue(connections))
            {
                IsClosed = !parsed.GetValue(options.Open),
            };
            Console.WriteLine(MachineFacts.Describe(parsed.GetValue(options.Data)!));
            await cluster.StartAsync(chosen, sharesJson: sized is not [], token);
            if (parsed.GetValue(cold) is > 0 and var seconds)
                await MeasureColdAsync(cluster, writes with { Seconds = ColdStepSeconds }, seconds, token);
            foreach (CartStorage storage in chosen) await cluster.RunAsync(writes with { Storage = storage, Fills = true }, token);
            await WarmUpAsync(cluster, chosen, loads, TimeSpan.FromSeconds(parsed.GetValue(warmUp)), token);
            var comparison = new CartComparison(cluster, chosen);
            foreach (CartLoad load in loads)
            {
                int rounds = load.Activates ? Math.Max(2, parsed.GetValue(runs) / 3) : parsed.GetValue(runs);
                await comparison.AddAsync(load, rounds, token);
            }
            comparison.Write(Console.Out);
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

    private static async Task MeasureColdAsync(CartCluster cluster, CartLoad step, int seconds, CancellationToken token)
    {
        List<string> rates = [];
        while (rates.Count * ColdStepSeconds < seconds)
            rates.Add($"{(await cluster.RunAsync(step, token)).PerSecond:N0}");
        Console.WriteLine($"{step.Storage}, writes/s after the start, {step.Seconds} s each: {string.Join("  ", rates)}");
    }

    public static async Task WarmUpAsync(
        CartCluster cluster, CartStorage[] storages, CartLoad[] loads, TimeSpan limit, CancellationToken token)
    {
        var clock = Stopwatch.StartNew();
        long compiled = 0, before;
        do
        {
            before = compiled;
            foreach (CartStorage storage in storages)
            {
                // Few activations, because their grains stay in memory.
                foreach (CartLoad load in loads.Where(load => load.Change == loads[0].Change))
                    compiled = (await cluster.RunAsync(
                        load with { Storage = storage, Seconds = load.Activates ? 0.05 : load.Seconds, Settles = load.Lines > 0 }, token)).CompiledMethods;
            }
            await Task.Delay(CompilerPause, token);
        }
        while (compiled - before >= QuietMethods && clock.Elapsed < limit);
        Console.WriteLine($"Warm after {clock.Elapsed.TotalSeconds:F0} s; {compiled - before} methods were compiled last.");
    }
}
