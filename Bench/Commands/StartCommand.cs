using System.CommandLine;
using Orleans.Raft.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>Measures how long a program takes for one put, from the start of its process.</summary>
internal static class StartCommand
{
    private const string Put = "put bench-start 1";
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(60);

    public static Command Create(BenchOptions options)
    {
        var embedded = new Option<string?>("--embedded") { Description = "The command that starts Embedded." };
        var kv = new Option<string?>("--kv") { Description = "The command that starts kv, with its --gateways." };
        Option<int> runs = BenchOptions.Count("--runs", 1, 1000, "The number of runs; medians are printed.", 10);
        var command = new Command("start", "The first put of a new embedded store, and one put by kv, each with the "
            + "start of its process.") { embedded, kv, runs, options.Data };
        command.SetAction(async (parsed, cancellation) =>
        {
            if (parsed.GetValue(embedded) is null && parsed.GetValue(kv) is null)
                return StrictCommandLine.Refuse("Name a program with --embedded or --kv.");
            var table = new MarkdownTable("program", "answers after, s", "ends after, s");
            if (parsed.GetValue(embedded) is { } store) await AddAsync("embedded, new store", () => NewAsync(store));
            if (parsed.GetValue(kv) is { } tool) await AddAsync("kv", () => PutAsync($"{tool} {Put}", "", cancellation));
            table.Write(Console.Out);
            return 0;

            async Task<ChildResult> NewAsync(string program)
            {
                using var data = ScratchDirectory.Create(parsed.GetValue(options.Data)!, "start");
                return await PutAsync($"{program} --data {ChildProcess.Quote(data.Path)}", Put + "\n", cancellation);
            }

            async Task AddAsync(string name, Func<Task<ChildResult>> run)
            {
                await run(); // Brings the program's files into the page cache.
                var results = new List<ChildResult>();
                while (results.Count < parsed.GetValue(runs)) results.Add(await run());
                table.Add(name, Seconds(results, child => child.FirstLineAfter),
                    Seconds(results, child => child.EndAfter));
            }
        });
        return command;
    }

    /// <exception cref="BenchException">The program failed, or did not acknowledge the put.</exception>
    internal static async Task<ChildResult> PutAsync(string commandLine, string input, CancellationToken cancellation)
    {
        ChildResult child = await ChildProcess.RunAsync(ChildProcess.Shell(commandLine), input, s_timeout, cancellation);
        return child.Lines is ["OK"]
            ? child
            : throw new BenchException($"{commandLine} printed '{string.Join(' ', child.Lines)}' instead of OK.");
    }

    private static string Seconds(List<ChildResult> results, Func<ChildResult, TimeSpan?> time) =>
        Samples.Of(results.Select(child => time(child)?.TotalSeconds)).ToString("0.000");
}
