using System.CommandLine;
using System.Runtime.InteropServices;

namespace Orleans.Raft.CommandLine;

/// <summary>
/// Runs a program that has a shell. The parser would end the program on Ctrl-C, but at a terminal Ctrl-C belongs to the
/// shell, which stops only the running command.
/// </summary>
internal static class ShellProgram
{
    private const int Terminated = 143;

    /// <summary>How long the program may take to end after SIGTERM. The parser allows the same.</summary>
    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(2);

    /// <summary>Like <see cref="StrictCommandLine.RunAsync"/>.</summary>
    /// <param name="startsShell">Whether a valid command line starts the shell; null if every one does.</param>
    public static async Task<int> RunAsync(
        Command root, IReadOnlyList<string> arguments, Func<ParseResult, bool>? startsShell = null)
    {
        ParseResult parsed = StrictCommandLine.Parse(root, arguments, out string? problem);
        if (problem is not null) return StrictCommandLine.Refuse(problem);
        if (Console.IsInputRedirected || Console.IsOutputRedirected || startsShell?.Invoke(parsed) == false)
            return await parsed.InvokeAsync();

        using var stop = new CancellationTokenSource();
        var signalled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var handler = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            signalled.TrySetResult();
        });
        Task<int> run =
            parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null }, stop.Token);
        if (await Task.WhenAny(run, signalled.Task) == run) return await run;
        await stop.CancelAsync();
        return await Task.WhenAny(run, Task.Delay(s_grace)) == run ? await run : Terminated;
    }
}
