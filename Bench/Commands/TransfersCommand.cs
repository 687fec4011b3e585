using System.CommandLine;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Compares transfers by staged calls with Orleans' transactions on PostgreSQL.</summary>
internal static class TransfersCommand
{
    /// <summary>Transactions that wait for each other's locks may do better with few callers.</summary>
    private const int FewCallers = 32;

    public static Command Create(BenchOptions options)
    {
        Option<int> callers = BenchOptions.Count("--clients", 1, 10_000, "Callers at once.", 256);
        Option<int> warmUp = BenchOptions.Count("--warmup", 0, 600, "Seconds of all loads before the runs.", 60);
        Option<int> runs = BenchOptions.Count("--runs", 1, 1000, "Rounds, in which the loads take turns.", 5);
        Option<double> seconds = BenchOptions.Positive("--seconds", 3, "How long the callers of one turn call.");
        var command = new Command("transfers", "Transfers between 100 accounts on three closed silos: staged calls, "
            + "and Orleans' transactions on PostgreSQL. It starts the silos and the server, and removes them.")
        {
            callers, warmUp, runs, seconds, options.Data,
        };
        command.SetAction(async (parsed, token) =>
        {
            Console.WriteLine(MachineFacts.Describe(parsed.GetValue(options.Data)!));
            using var data = ScratchDirectory.Create(parsed.GetValue(options.Data)!, "transfers");
            await using PostgresServer database = await ApplicationCluster.StartDatabaseAsync(data.Path);
            var silo = new TransferSilo(ApplicationSilo.Tune(database.ConnectionString(), "Maximum Pool Size=12"));
            string secret = RandomNumberGenerator.GetHexString(64);
            using var silos = new ApplicationProcesses(
                data.Path, TimeSpan.FromMinutes(2), _ => Describe(TransferSilo.StepName, silo, secret));
            await silos.StartMissingAsync(token);
            // Grains can be placed on a silo only once its manifest has arrived.
            await Task.Delay(TimeSpan.FromSeconds(2), token);
            TransferLoad[] loads = [.. ListLoads(parsed.GetValue(callers), parsed.GetValue(seconds)).Distinct()];
            for (var clock = Stopwatch.StartNew(); clock.Elapsed.TotalSeconds < parsed.GetValue(warmUp);)
                foreach (TransferLoad load in loads) await RunAsync(silos, load, token);
            await CompareAsync(silos, loads, parsed.GetValue(runs), token);
            double[] times = (await RunAsync(silos, loads[0] with { Callers = 0, Seconds = 5 }, token)).Milliseconds;
            Console.WriteLine($"From the commit to the receiver's method, without load, {times.Length} transfers: "
                + $"p50 {times[times.Length / 2]:F2} ms, p99 {times[times.Length * 99 / 100]:F2} ms");
        });
        return command;
    }

    private static TransferLoad[] ListLoads(int callers, double seconds) =>
    [
        .. from isHot in (bool[])[false, true]
           from load in (TransferLoad[])
           [
               new(IsStaged: true, isHot, callers, seconds),
               new(IsStaged: false, isHot, callers, seconds),
               new(IsStaged: false, isHot, FewCallers, seconds),
           ]
           select load,
    ];

    private static async Task CompareAsync(
        ApplicationProcesses silos, TransferLoad[] loads, int rounds, CancellationToken token)
    {
        var runs = loads.ToDictionary(load => load, _ => new List<TransferRun>());
        for (int round = 0; round < rounds; round++)
            foreach (TransferLoad load in loads.Shuffle()) runs[load].Add(await RunAsync(silos, load, token));
        Console.WriteLine("| receivers | way | callers | transfers/s | aborted | staged calls against this |");
        Console.WriteLine("|---|---|---|---|---|---|");
        foreach (TransferLoad load in loads)
        {
            Samples staged = RatesOf(Array.Find(loads, other => other.IsStaged && other.IsHot == load.IsHot)!);
            Console.WriteLine($"| {(load.IsHot ? "one" : "all")} | {(load.IsStaged ? "staged calls" : "transactions")} "
                + $"| {load.Callers} | {RatesOf(load).ToString("N0")} | {runs[load].Sum(run => run.Aborts)} "
                + $"| {staged.DividedBy(RatesOf(load)).ToString("N1")} |");
        }

        Samples RatesOf(TransferLoad load) =>
            Samples.Of(runs[load].Select(run => (double?)run.Transfers / run.Seconds));
    }

    private static async Task<TransferRun> RunAsync(
        ApplicationProcesses silos, TransferLoad load, CancellationToken token) =>
        JsonSerializer.Deserialize<TransferRun>(await silos.AskAsync(0, JsonSerializer.Serialize(load), token))!;

    /// <summary>The command of a closed silo that runs a step of this program.</summary>
    public static ProcessStartInfo Describe<TSilo>(string step, TSilo silo, string secret)
    {
        ProcessStartInfo info = ChildProcess.Self(step, JsonSerializer.Serialize(silo));
        // This program has settings of its own. These are the defaults of an ASP.NET Core application, in hexadecimal.
        info.Environment.TryAdd("DOTNET_GCDynamicAdaptationMode", "1");
        info.Environment.TryAdd("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "46");
        info.Environment[CartSilo.SecretVariable] = secret;
        return info;
    }
}
