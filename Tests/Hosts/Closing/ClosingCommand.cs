using System.CommandLine;

namespace Orleans.Raft.Hosts;

/// <summary>The command that <c>Tests/upgrade</c> runs for its case <c>Closing</c>.</summary>
internal static class ClosingCommand
{
    /// <param name="execute">Runs the work, and turns interrupts and obstacles into exit codes.</param>
    public static Command Create(Func<Func<CancellationToken, Task<bool>>, Task<int>> execute)
    {
        var released = new Option<string>("--released")
        {
            Description = "A checkout of the last release with Release builds of Silo and Client.",
            Required = true,
        };
        var command = new Command("closing", "Closes an open cluster, and changes its secret, under load.")
        {
            released,
        };
        command.SetAction((parsed, _) => execute(async interrupt =>
        {
            DirectoryInfo directory = Directory.CreateTempSubdirectory("closing-");
            Console.WriteLine($"Closing: after a failure, the logs stay in {directory.FullName}");
            using (var run = new ClosingRun(parsed.GetRequiredValue(released), directory.FullName))
                await run.RunAsync().WaitAsync(interrupt);
            directory.Delete(recursive: true);
            Console.WriteLine("Closing: passed");
            return true;
        }));
        return command;
    }
}
