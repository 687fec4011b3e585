using System.CommandLine;
using System.Diagnostics;
using System.Security.Cryptography;
using Orleans.Raft.Extensions;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Measures deposits that append to a grain's collection, and compares them with PostgreSQL.</summary>
internal static class CollectionsCommand
{
    public static Command Create(BenchOptions options)
    {
        Option<int> entries = BenchOptions.Count("--entries", 1, 100_000_000, "Of the large ledger.", 1_000_000);
        Option<int> callers = BenchOptions.Count("--clients", 1, 10_000, "Callers at once.", 256);
        Option<int> warmUp = BenchOptions.Count("--warmup", 0, 600, "Seconds of all loads before the runs.", 60);
        Option<int> runs = BenchOptions.Count("--runs", 1, 1000, "Rounds, in which the loads take turns.", 6);
        Option<double> seconds = BenchOptions.Positive("--seconds", 2, "How long the callers of one turn call.");
        Option<string?> postgres =
            new("--postgresql") { Description = "The endpoints that Bench/postgresql-cluster has printed." };
        var command = new Command("collections", "Deposits that append to a ledger on three closed silos, against "
            + "deposits without a ledger, and against PostgreSQL. It starts the silos, and removes them.")
        {
            entries, callers, warmUp, runs, seconds, postgres, options.Data,
        };
        command.SetAction(async (parsed, token) =>
        {
            Console.WriteLine(MachineFacts.Describe(parsed.GetValue(options.Data)!));
            await using PostgresLedger? database = parsed.GetValue(postgres) is { } list
                ? new PostgresLedger(EndpointList.Parse(postgres.Name, list)[0], parsed.GetValue(callers))
                : null;
            if (database is not null) await database.PrepareAsync(token);
            using var data = ScratchDirectory.Create(parsed.GetValue(options.Data)!, "collections");
            (LedgerSilo silo, string secret) = (new(EntryChanges.MaxKeys), RandomNumberGenerator.GetHexString(64));
            using var silos = new ApplicationProcesses(
                data.Path, TimeSpan.FromHours(1), _ => TransfersCommand.Describe(LedgerSilo.StepName, silo, secret));
            await silos.StartMissingAsync(token);
            // Grains can be placed on a silo only once its manifest has arrived.
            await Task.Delay(TimeSpan.FromSeconds(2), token);

            var comparison =
                new LedgerComparison(silos, database, parsed.GetValue(callers), parsed.GetValue(seconds), token);
            await comparison.FillAsync(parsed.GetValue(entries));
            var clock = Stopwatch.StartNew();
            for (int round = 0; clock.Elapsed.TotalSeconds < parsed.GetValue(warmUp); round++)
                await comparison.RunRoundAsync(round);
            comparison.ForgetRounds();
            for (int round = 0; round < parsed.GetValue(runs); round++) await comparison.RunRoundAsync(round);
            comparison.Print();
        });
        return command;
    }
}
