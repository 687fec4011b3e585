using System.CommandLine;
using Orleans.Raft.CommandLine;

namespace Orleans.Raft.Simulator;

/// <summary>Prints the figures of nodes with limited capacity.</summary>
internal static class CapacityCommand
{
    public static Command Create()
    {
        Option<int> nodes = Number("--nodes", 6, "Nodes."), seed = Number("--seed", 1, "The seed."),
            clients = Number("--clients", 0, "Clients; 0 for one on each node with states, and for three with other keys."),
            callers = Number("--callers", 256, "Callers for each node."),
            groups = Number("--groups", 0, "The groups that states begin with; 0 for those of a new store."),
            gigabytes = Number("--gigabytes", 0, "Begins with the groups of a store of this size, without its data."),
            slowdown = Number("--slowdown", 1, "Multiplies the costs of each write, which makes a long run quick and its rates meaningless."),
            cores = Number("--cores", 0, "Cores that all nodes share evenly; 0 for one each."),
            seconds = Number("--seconds", 60, "Simulated seconds.");
        var keys = new Option<KeyPattern>("--keys") { Description = "Which keys are written." };
        var places = new Option<bool>("--place-by-state") { Description = "Runs each grain on the leader of its state's group." };
        var command = new Command("capacity", "Keeps nodes of limited capacity busy, and prints their rate.")
        {
            nodes, seed, clients, callers, groups, gigabytes, slowdown, cores, seconds, keys, places,
        };
        command.SetAction(parsed =>
        {
            (int count, KeyPattern pattern) = (parsed.GetValue(nodes), parsed.GetValue(keys));
            int? first = parsed.GetValue(gigabytes) is > 0 and var size ? CapacityRun.GroupsOf(size * 1_000_000_000L, count)
                : parsed.GetValue(groups) is > 0 and var given ? given : null;
            Costs costs = Costs.Fitted.Times(parsed.GetValue(slowdown));
            if (parsed.GetValue(cores) is > 0 and var shared) costs = costs with { CoreShare = Math.Min(1, (double)shared / count) };
            var run = new CapacityRun(count, pattern, (ulong)parsed.GetValue(seed), costs, first);
            run.PlacesByState = parsed.GetValue(places);
            run.StartCallers(count * parsed.GetValue(callers),
                parsed.GetValue(clients) is > 0 and var chosen ? chosen : pattern >= KeyPattern.States ? count : 3);
            Print(run, count, parsed.GetValue(seconds));
        });
        return command;
    }

    public static Command CreateOverload()
    {
        Option<int> rate = Number("--rate", 5000, "Writes offered per second."),
            clients = Number("--clients", 3, "Clients.");
        var command =
            new Command("overload", "Offers three such nodes large writes at a fixed rate.") { rate, clients };
        command.SetAction(parsed =>
            Console.WriteLine(OverloadRun.Run(parsed.GetValue(rate), parsed.GetValue(clients))));
        return command;
    }

    private static void Print(CapacityRun run, int nodes, int seconds)
    {
        for (int step = seconds < 20 ? 1 : 10, passed = step; passed <= seconds; passed += step)
        {
            CapacityFigures figures = run.Measure(step);
            Console.WriteLine($"{passed} s: {figures.Rate / nodes:F0} writes/s for each node, p99 {figures.P99.TotalMilliseconds:F0} ms, "
                + $"least share {figures.LeastShare:F2}, {run.BusyGroups} busy groups, {run.Failures} failed");
            Console.WriteLine($"  a write: {figures.EachWrite}");
        }
        foreach (string decision in run.Decisions.Take(5)) Console.WriteLine(decision);
        if (run.FirstFailure is { } failure) Console.WriteLine($"The first failure: {failure}");
    }

    private static Option<int> Number(string name, int usual, string description) =>
        StrictCommandLine.Number(name, usual, Math.Min(usual, 1), 100_000, description);
}
