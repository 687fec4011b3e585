using System.CommandLine;
using System.Text.Json;

namespace Orleans.Raft.Bench;

/// <summary>Compares grain state writes to the store with those to Orleans' ADO.NET storage on PostgreSQL.</summary>
internal static class GrainStateCommand
{
    public static Command Create(BenchOptions options)
    {
        Option<int> callers = BenchOptions.Count("--clients", 1, 10_000, "Callers at once, each with its grain.", 256);
        Option<int> bytes = BenchOptions.Count("--value-bytes", 0, 1 << 20, "Size of a state.", 200);
        Option<int> seconds = BenchOptions.Count("--seconds", 1, 600, "How long each run takes.", 3);
        Option<int> runs = BenchOptions.Count("--runs", 1, 1000, "Rounds after the warm-up; medians are printed.", 3);
        var command = new Command("grain-state", "Grain state writes on three silos: to the store, and to Orleans' "
            + "ADO.NET storage on one PostgreSQL server. Silos and server are started for it, and removed afterwards.")
        {
            callers, bytes, seconds, runs, options.Data,
        };
        command.SetAction(async (parsed, cancellation) =>
        {
            string data = parsed.GetValue(options.Data)!;
            var duration = TimeSpan.FromSeconds(parsed.GetValue(seconds));
            await using var cluster = new ApplicationCluster(data);
            await cluster.StartAsync(duration, cancellation);
            var load = new GrainStateLoad(cluster.Grains, parsed.GetValue(callers), parsed.GetValue(bytes));
            Console.WriteLine($"{MachineFacts.Describe(data)}; {parsed.GetValue(callers)} callers, states of "
                + $"{parsed.GetValue(bytes)} bytes");
            await CompareAsync((storage, fromClient) => load.RunAsync(storage, fromClient, duration, cancellation),
                parsed.GetValue(runs));
        });
        return command;
    }

    /// <summary>The command that runs one silo, in a process of its own.</summary>
    public static Command CreateStep()
    {
        var silo = new Argument<string>("silo");
        var command = new Command(ApplicationSilo.StepName) { silo };
        command.Hidden = true;
        command.SetAction((parsed, cancellation) =>
            JsonSerializer.Deserialize<ApplicationSilo>(parsed.GetValue(silo)!)!.RunAsync(cancellation));
        return command;
    }

    private static async Task CompareAsync(Func<string, bool, Task<GrainStateRun>> run, int rounds)
    {
        // Both kinds of storage get the same total warm-up time.
        foreach (string storage in ApplicationSilo.AdoNetStorages.Keys)
        {
            foreach (bool fromClient in (bool[])[false, true])
            {
                await run(ApplicationSilo.RaftStorage, fromClient);
                await run(storage, fromClient);
            }
        }
        var trials = new Dictionary<string, double>();
        foreach (string storage in ApplicationSilo.AdoNetStorages.Keys)
        {
            trials[storage] = (await run(storage, false)).PerSecond;
            Console.WriteLine($"trial of {storage}: {trials[storage]:N0}/s");
        }
        string best = trials.MaxBy(trial => trial.Value).Key;

        var table = new MarkdownTable("callers", "storage", "writes/s", "p50 ms", "p99 ms", "times ADO.NET");
        foreach (bool fromClient in (bool[])[false, true])
        {
            List<GrainStateRun> ours = [], theirs = [];
            for (int round = 0; round < rounds; round++)
            {
                ours.Add(await run(ApplicationSilo.RaftStorage, fromClient));
                theirs.Add(await run(best, fromClient));
            }
            string callers = fromClient ? "a client's calls" : "grains";
            Samples ratio = Collect(ours, r => r.PerSecond).DividedBy(Collect(theirs, r => r.PerSecond));
            table.Add([callers, ApplicationSilo.RaftStorage, .. Cells(ours), ratio.ToString("0.0")]);
            table.Add([callers, best, .. Cells(theirs), ""]);
        }
        Console.WriteLine();
        table.Write(Console.Out);
    }

    private static string[] Cells(List<GrainStateRun> runs) =>
    [
        Collect(runs, run => run.PerSecond).ToString("N0"),
        Collect(runs, run => run.P50Milliseconds).ToString("0.0"),
        Collect(runs, run => run.P99Milliseconds).ToString("0.0"),
    ];

    private static Samples Collect(List<GrainStateRun> runs, Func<GrainStateRun, double> figure)
    {
        var samples = new Samples();
        foreach (GrainStateRun run in runs) samples.Add(figure(run));
        return samples;
    }
}
