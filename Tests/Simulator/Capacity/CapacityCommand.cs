using System.CommandLine;
using Orleans.Raft.CommandLine;

namespace Orleans.Raft.Simulator;

/// <summary>Prints the figures of nodes with limited capacity.</summary>
internal static class CapacityCommand
{
    public static Command Create()
    {
        Option<int> nodes = Number("--nodes", 6, "Nodes."), seed = Number("--seed", 1, "The seed."),
            clients = Number("--clients", 3, "Clients, each of which batches its callers' writes."),
            callers = Number("--callers", 256, "Callers for each node."),
            seconds = Number("--seconds", 60, "Simulated seconds.");
        var keys = new Option<KeyPattern>("--keys") { Description = "Which keys are written." };
        var command = new Command("capacity", "Keeps nodes of limited capacity busy, and prints their rate.")
        {
            nodes, seed, clients, callers, seconds, keys,
        };
        command.SetAction(parsed =>
        {
            int count = parsed.GetValue(nodes);
            var run = new CapacityRun(count, parsed.GetValue(keys), (ulong)parsed.GetValue(seed));
            run.StartCallers(count * parsed.GetValue(callers), parsed.GetValue(clients));
            for (int passed = 10; passed <= parsed.GetValue(seconds); passed += 10)
            {
                CapacityFigures figures = run.Measure(10);
                Console.WriteLine($"{passed} s: {figures.Rate / count:F0} writes/s for each node, p99 "
                    + $"{figures.P99.TotalMilliseconds:F0} ms, {run.BusyGroups} busy groups, {run.Failures} failed");
            }
            foreach (string decision in run.Decisions.Take(5)) Console.WriteLine(decision);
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

    private static Option<int> Number(string name, int usual, string description) =>
        StrictCommandLine.Number(name, usual, 1, 100_000, description);
}
