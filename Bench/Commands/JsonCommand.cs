using System.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>Measures the default format of states alone.</summary>
internal static class JsonCommand
{
    public static Command Create(BenchOptions options)
    {
        Option<int> items = BenchOptions.Count("--items", 0, 100_000, "How many items the state has.", 100);
        var command = new Command("json", "Writes and reads a state in the default format and with plain Json.NET, in "
            + "turns, by processor time.") { items, options.Runs };
        command.SetAction(parsed =>
            JsonBenchmark.Run(parsed.GetValue(items), parsed.GetValue(options.Runs)).Write(Console.Out));
        return command;
    }
}
