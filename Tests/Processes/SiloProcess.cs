using System.Diagnostics;

namespace Orleans.Raft.Processes;

/// <summary>One silo as a child process.</summary>
public sealed class SiloProcess : IDisposable
{
    private const int QuotedLines = 10;

    private static readonly TimeSpan EndDeadline = TimeSpan.FromMinutes(3);

    private readonly Process _process;

    private SiloProcess(Process process, string name, Task ready)
    {
        _process = process;
        Name = name;
        Ready = ready;
    }

    public string Name { get; }

    /// <summary>Completes when every group of the silo has a leader; fails if the silo ends before.</summary>
    public Task Ready { get; }

    public bool IsRunning => !_process.HasExited;

    public int Id => _process.Id;

    /// <summary>Starts a silo; what it writes to standard error goes to <paramref name="logFile"/>.</summary>
    public static SiloProcess Start(string name, ProcessStartInfo start, string logFile)
    {
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        LifeLine.Tie(start);
        Process process = Process.Start(start) ?? throw new InvalidOperationException($"{name} cannot be started.");
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        process.OutputDataReceived += (_, line) =>
        {
            if (line.Data?.StartsWith($"ready {name}", StringComparison.Ordinal) == true) ready.TrySetResult();
        };
        var lastLines = new Queue<string>();
        bool isDeclaredDead = false;
        process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data is null)
            {
                string message = $"{name} ended before it was ready. The end of {logFile}:\n{string.Join('\n', lastLines)}";
                ready.TrySetException(isDeclaredDead ? new DeclaredDeadException(message) : new InvalidOperationException(message));
                return;
            }
            isDeclaredDead |= line.Data.Contains("I have been told I am dead", StringComparison.Ordinal);
            File.AppendAllText(logFile, line.Data + Environment.NewLine);
            TestLog.Current?.Add(name, line.Data);
            lastLines.Enqueue(line.Data);
            if (lastLines.Count > QuotedLines) lastLines.Dequeue();
        };
        if (OperatingSystem.IsWindows())
        {
            // There both readers block a thread of the pool, and starve the silos in this process (dotnet/runtime#81896).
            ThreadPool.GetMinThreads(out int workers, out int completions);
            ThreadPool.SetMinThreads(workers + 2, completions);
        }
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return new SiloProcess(process, name, ready.Task);
    }

    /// <summary>Completes when the silo next logs a line that contains a text.</summary>
    public async Task LoggedAsync(string text, CancellationToken cancellation)
    {
        var seen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data?.Contains(text, StringComparison.Ordinal) == true) seen.TrySetResult();
        };
        await seen.Task.WaitAsync(cancellation);
    }

    /// <summary>Sends SIGTERM and waits for the process to exit.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> TerminateAsync()
    {
        if (!Signals.Terminate(_process.Id)) throw new InvalidOperationException($"{Name} has ended already.");
        using var deadline = new CancellationTokenSource(EndDeadline);
        await _process.WaitForExitAsync(deadline.Token);
        return _process.ExitCode;
    }

    /// <summary>Sends SIGKILL (on Windows: terminates) and waits for the process to exit.</summary>
    public void Kill()
    {
        if (!_process.HasExited) _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }
}

/// <summary>Orleans has ended a silo, because the others found it too slow.</summary>
internal sealed class DeclaredDeadException(string message) : InvalidOperationException(message);
