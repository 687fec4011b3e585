using System.CommandLine;
using System.Diagnostics;

namespace Orleans.Raft.Bench;

/// <summary>Compares the store's streams with Orleans' ADO.NET streams on PostgreSQL.</summary>
internal static class StreamsCommand
{
    private const string Ours = ApplicationSilo.RaftStorage;

    private static readonly TimeSpan s_lightPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan s_idleTime = TimeSpan.FromSeconds(10);

    public static Command Create(BenchOptions options)
    {
        Option<int> producers = BenchOptions.Count("--clients", 1, 10_000, "Producers at once, each with its stream.",
            256);
        Option<int> bytes = BenchOptions.Count("--value-bytes", 8, 1 << 19, "Size of an event.", 200);
        Option<int> seconds = BenchOptions.Count("--seconds", 1, 600, "How long each run takes.", 5);
        Option<int> runs = BenchOptions.Count("--runs", 1, 1000, "Rounds after the warm-up; medians are printed.", 3);
        Option<int> warm = BenchOptions.Count("--warm-seconds", 0, 3600, "How long the silos work before the trials.", 90);
        var schema = new Option<string>("--adonet-sql")
        {
            Description = "The file PostgreSQL-Streaming.sql from Orleans' source.",
            Required = true,
        };
        var command =
            new Command("streams", "Events through three silos: on the store's streams, and on Orleans' ADO.NET "
            + "streams on one PostgreSQL server. Silos and server are started for it, and removed afterwards.")
        {
            schema, producers, bytes, seconds, runs, warm, options.Data,
        };
        command.SetAction(async (parsed, cancellation) =>
        {
            string data = parsed.GetValue(options.Data)!;
            var duration = TimeSpan.FromSeconds(parsed.GetValue(seconds));
            await using var cluster = new ApplicationCluster(data)
            {
                StreamSchema = await File.ReadAllTextAsync(parsed.GetValue(schema)!, cancellation),
            };
            await cluster.StartAsync(duration, cancellation);
            Console.WriteLine($"{MachineFacts.Describe(data)}; events of {parsed.GetValue(bytes)} bytes");
            var load = new StreamLoad(cluster, parsed.GetValue(bytes), cancellation);
            await WarmAsync(load, parsed.GetValue(producers), duration, TimeSpan.FromSeconds(parsed.GetValue(warm)));
            await CompareAsync(load, parsed.GetValue(producers), duration, parsed.GetValue(runs));
            await CompareWritesAsync(load, parsed.GetValue(producers), duration, parsed.GetValue(runs));
        });
        return command;
    }

    /// <summary>Gives the compiler time to optimize both providers.</summary>
    private static async Task WarmAsync(StreamLoad load, int producers, TimeSpan duration, TimeSpan time)
    {
        for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < time;)
        {
            await load.RunAsync(ApplicationSilo.AdoNetStreams.Keys.First(), producers, duration, TimeSpan.Zero);
            await load.RunAsync(Ours, producers, duration, TimeSpan.Zero, ProducerStep.Stage);
            await load.RunAsync(Ours, producers, duration, TimeSpan.Zero);
        }
    }

    /// <summary>The second plain write is a twin of the first, and shows the noise.</summary>
    private static async Task CompareWritesAsync(StreamLoad load, int producers, TimeSpan duration, int rounds)
    {
        ProducerStep[] steps = [ProducerStep.Write, ProducerStep.Stage, ProducerStep.Write];
        List<StreamRun>[] results = [[], [], []];
        foreach (int side in Enumerable.Range(0, steps.Length * rounds).Select(turn => turn % steps.Length))
            results[side].Add(await load.RunAsync(Ours, producers, duration, TimeSpan.Zero, steps[side]));
        var table = new MarkdownTable("write", "per second", "costs plain writes");
        foreach ((ProducerStep step, List<StreamRun> runs) in steps.Zip(results))
        {
            Samples rate = Of(runs, run => run.PerSecond);
            table.Add([step == ProducerStep.Write ? "plain" : "with a staged event, delivered", rate.ToString("N0"),
                Of(results[0], run => run.PerSecond).DividedBy(rate).ToString("0.00")]);
        }
        Console.WriteLine();
        table.Write(Console.Out);
    }

    private static async Task CompareAsync(StreamLoad load, int producers, TimeSpan duration, int rounds)
    {
        var trials = new Dictionary<string, double>();
        foreach (string rival in ApplicationSilo.AdoNetStreams.Keys.Prepend(ApplicationSilo.AdoNetStreams.Keys.First()))
        {
            await load.RunAsync(Ours, producers, duration, TimeSpan.Zero);
            trials[rival] = (await load.RunAsync(rival, producers, duration, TimeSpan.Zero)).PerSecond;
            Console.WriteLine($"trial of {rival}: {trials[rival]:N0}/s");
        }
        string[] providers = [Ours, trials.MaxBy(trial => trial.Value).Key];

        var table = new MarkdownTable("producers", "streams", "events/s", "p50 ms", "p99 ms", "times ADO.NET");
        foreach ((int count, TimeSpan pause) in new[] { (producers, TimeSpan.Zero), (1, s_lightPause) })
        {
            List<StreamRun>[] results = [[], []];
            for (int turn = 0; turn < 2 * rounds; turn++)
                results[turn % 2].Add(await load.RunAsync(providers[turn % 2], count, duration, pause));
            Samples ratio = Of(results[0], run => run.PerSecond).DividedBy(Of(results[1], run => run.PerSecond));
            foreach ((int side, List<StreamRun> runs) in results.Index())
                table.Add([$"{count}", providers[side], Of(runs, run => run.PerSecond).ToString("N0"),
                    Of(runs, run => run.P50Milliseconds).ToString("0.0"), Of(runs, run => run.P99Milliseconds)
                        .ToString("0.0"),
                    side == 0 && count > 1 ? ratio.ToString("0.0") : ""]);
        }
        Console.WriteLine();
        table.Write(Console.Out);
        Console.WriteLine($"\nidle silos: {await load.IdleShareAsync(null, s_idleTime):P1} of a core without streams, "
            + $"{await load.IdleShareAsync(Ours, s_idleTime):P1} with the store's");
    }

    private static Samples Of(List<StreamRun> runs, Func<StreamRun, double> figure) =>
        Samples.Of(runs.Select(run => (double?)figure(run)));
}
