using System.CommandLine;
using System.Diagnostics;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Ledger;

/// <summary>The command <c>ledger</c>.</summary>
internal static class LedgerProgram
{
    public static Command MakeCommand()
    {
        var arguments = new LedgerArguments();
        arguments.Command.SetAction((parsed, _) => RunAsync(arguments.Read(parsed)));
        return arguments.Command;
    }

    /// <returns>The exit code: 0 if nothing acknowledged is missing and every recovery was in time.</returns>
    private static async Task<int> RunAsync(LedgerPlan plan)
    {
        string directory = plan.Data ?? Directory.CreateTempSubdirectory("ledger-").FullName;
        var book = new LedgerBook(plan.Seed);
        var watch = Stopwatch.StartNew();
        KillMode mode = plan.Host == "silos" ? KillMode.One : KillMode.All;
        LedgerResult result;
        using (SiloCluster? silos = plan.Host == "embedded" ? null : new SiloCluster(directory))
        await using (ILedgerHost store = silos is null ? new EmbeddedHost(directory) : new SiloHost(silos, mode))
            result = await new LedgerRun(store, book, plan.Kills, plan.Acknowledgements, Console.WriteLine).RunAsync();
        foreach (string lost in result.Lost) Console.WriteLine($"LOST {lost}");
        TimeSpan slowest = result.Recoveries.DefaultIfEmpty().Max();
        bool isLate = slowest.TotalSeconds > plan.RecoverWithinSeconds;
        if (isLate)
        {
            Console.WriteLine($"LATE {slowest.TotalSeconds:F2} s from a kill until all groups took writes again; "
                + $"the limit is {plan.RecoverWithinSeconds} s");
        }
        Console.WriteLine($"{result.Kills} kills, {result.Acknowledged} acknowledged of {result.Written} written, "
            + $"{result.Lost.Count} lost, {result.UnacknowledgedFound} unacknowledged found, "
            + $"slowest recovery {slowest.TotalSeconds:F2} s, seed {plan.Seed}, {watch.Elapsed.TotalSeconds:F0} s");
        if (plan.Data is null && result.Lost.Count == 0) Directory.Delete(directory, recursive: true);
        else Console.WriteLine($"data kept in {directory}");
        return result.Lost.Count == 0 && !isLate ? 0 : 1;
    }
}
