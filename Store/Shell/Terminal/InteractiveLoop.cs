using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>Reads and runs commands typed at a terminal. Ctrl-C stops the running command but not the
/// shell.</summary>
internal sealed class InteractiveLoop(CommandRunner runner, ILineSource lines, ShellOptions options)
{
    private CancellationTokenSource? _running;

    public async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        Console.CancelKeyPress += StopCommand;
        try
        {
            while (!runner.ExitRequested)
            {
                // Read on another thread, so that the process can exit while the read is blocked.
                string? line = await Task.Run(() => lines.ReadLine(options.Prompt), cancellationToken).WaitAsync(
                    cancellationToken);
                if (line is null) break;
                await RunLineAsync(line, cancellationToken);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The session was asked to end. All earlier commands have completed.
        }
        finally
        {
            Console.CancelKeyPress -= StopCommand;
        }
        return runner.ExitCode;
    }

    private async Task RunLineAsync(string line, CancellationToken cancellationToken)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Volatile.Write(ref _running, running);
        try
        {
            await runner.RunAsync(where: null, () => CommandWords.OfLine(Encoding.UTF8.GetBytes(line)), running.Token);
        }
        finally
        {
            Volatile.Write(ref _running, null);
        }
    }

    private void StopCommand(object? sender, ConsoleCancelEventArgs arguments)
    {
        if (Volatile.Read(ref _running) is not { } running) return;
        arguments.Cancel = true;
        try
        {
            running.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The command has just ended.
        }
    }
}
