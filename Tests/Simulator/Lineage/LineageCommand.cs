using System.CommandLine;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Core;

namespace Orleans.Raft.Simulator;

/// <summary>Prints a line for each seed of the <see cref="LineageRun"/>.</summary>
internal static class LineageCommand
{
    public static Command Create()
    {
        Option<int> first = StrictCommandLine.Number("--seed", 1, 0, 2_000_000_000, "The first seed."),
            seeds = StrictCommandLine.Number("--seeds", 1, 1, 1_000_000, "How many seeds.");
        var bug = new Option<FaultPoint[]>("--bug") { Description = "A deliberate bug, which runs until its first failure. May be repeated." };
        var verbose = new Option<bool>("--verbose") { Description = "Print every event." };
        var command = new Command("lineage", "Restores, copies, promotes and stops clusters around one destination.")
        {
            first, seeds, bug, verbose,
        };
        command.SetAction(parsed =>
        {
            IEnumerable<int> all = Enumerable.Range(parsed.GetValue(first), parsed.GetValue(seeds));
            Action<string>? trace = parsed.GetValue(verbose) ? Console.WriteLine : null;
            int failures = parsed.GetValue(bug) is [_, ..] bugs
                ? bugs.Count(point => all.Any(seed => Fails(seed, point, trace)))
                : all.Count(seed => Fails(seed, bug: null, trace));
            return Math.Min(failures, 1);
        });
        return command;
    }

    private static bool Fails(int seed, FaultPoint? bug, Action<string>? trace)
    {
        var run = new LineageRun(seed, bug is { } point ? new FaultPoints(point) : default, trace);
        string? violation = run.Run();
        Console.WriteLine($"lineage --seed {seed}{(bug is null ? "" : $" --bug {bug}")}: {string.Join(' ', run.Story)}: "
            + (violation is null ? "ok" : $"FAILED: {violation}"));
        return violation is not null;
    }
}
