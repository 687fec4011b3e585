using System.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>Measures counts and range deletes.</summary>
internal static class RangeCommand
{
    public static Command Create(BenchOptions options)
    {
        Option<int> keys = BenchOptions.Count("--keys", 2, 100_000_000, "How many keys.", 1_000_000);
        var command = new Command("range",
            "Counts and range deletes in an embedded cluster that holds many keys of 16 + 256 bytes.")
        {
            keys, options.Data, options.Engine,
        };
        command.SetAction(async (parsed, cancellation) =>
        {
            var table = new MarkdownTable("work", "rows", "ms", "slowest put meanwhile, ms", "MB on disk after it");
            foreach (RangeStep step in await RangeBenchmark.RunAsync(
                parsed.GetValue(options.Data)!, parsed.GetValue(keys), parsed.GetValue(options.Engine), cancellation))
            {
                table.Add(step.Work, $"{step.Rows:N0}", $"{step.Time.TotalMilliseconds:N0}",
                    $"{step.SlowestPut.TotalMilliseconds:N0}", $"{step.DiskBytes / 1e6:N0}");
            }
            table.Write(Console.Out);
        });
        return command;
    }
}
