using System.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>Measures the longest wait of puts during a range delete and a split.</summary>
internal static class PausesCommand
{
    public static Command Create(BenchOptions options)
    {
        Option<int> keys = BenchOptions.Count("--keys", 2, 100_000_000, "How many keys the split divides.", 987_000);
        Option<int> deleted = BenchOptions.Count("--deleted", 1, 100_000_000, "How many keys are deleted.", 250_000);
        Option<int> writers = BenchOptions.Count("--writers", 0, 10_000, "Further callers, who put values of 4 KB without a pause.", 0);
        var silo = new Option<FileInfo>("--silo") { Description = "A published Orleans.Raft.Silo.dll." };
        silo.AcceptExistingOnly();
        var command = new Command("pauses",
            "The slowest put while a group of three silos deletes a range of rows on disk, splits, and moves.")
        {
            keys, deleted, writers, silo, options.Data,
        };
        command.SetAction((parsed, cancellation) =>
        {
            var plan = new ScalePlan(Path.GetFullPath(parsed.GetValue(options.Data)!), parsed.GetValue(keys),
                Clients: 1, Duration: default, WarmUp: default, Runs: 1)
            {
                Silo = parsed.GetValue(silo)?.FullName,
                Bystanders = 0,
            };
            return PutPauses.RunAsync(plan, parsed.GetValue(deleted), parsed.GetValue(writers), cancellation);
        });
        return command;
    }
}
