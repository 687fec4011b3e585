using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>A child process, such as the silo or the kv tool.</summary>
internal sealed class ProgramProcess : IDisposable
{
    private static readonly TimeSpan Deadline = RaftTestCluster.Deadline;

    private readonly Process _process;
    private readonly ConcurrentQueue<string> _errorLines = new();
    private readonly Task<string> _errors;

    private ProgramProcess(Process process)
    {
        _process = process;
        _errors = ReadErrorsAsync(process.StandardError, $"process {process.Id}");
    }

    /// <param name="project">Silo or Client.</param>
    public static ProgramProcess Start(string project, params string[] arguments)
    {
        ProcessStartInfo start = ProgramFiles.Command(ProgramFiles.Find(project), arguments);
        // The program exits with the test process, even if that process is killed. This uses the program's standard
        // input, which it does not need to run a command.
        LifeLine.Tie(start);
        return Start(start);
    }

    public static ProgramProcess Start(ProcessStartInfo start)
    {
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        return new ProgramProcess(Process.Start(start)
            ?? throw new InvalidOperationException($"{start.FileName} cannot be started."));
    }

    /// <summary>Runs a program to its end.</summary>
    public static async Task<(int ExitCode, string Output, string Errors)> RunAsync(string project,
        params string[] arguments)
    {
        using ProgramProcess program = Start(project, arguments);
        return await program.EndAsync();
    }

    /// <summary>Reads the next line of output. Throws if the program ends, or if no line comes in time.</summary>
    public async Task<string> ReadLineAsync() => await _process.StandardOutput.ReadLineAsync().WaitAsync(Deadline)
        ?? throw new InvalidOperationException($"The program ended: {await _errors}");

    public async Task<(int ExitCode, string Output, string Errors)> EndAsync(TimeSpan? deadline = null)
    {
        string output = await _process.StandardOutput.ReadToEndAsync().WaitAsync(deadline ?? Deadline);
        string errors = await _errors.WaitAsync(Deadline);
        await _process.WaitForExitAsync().WaitAsync(Deadline);
        // On a busy machine, kv may suspect a wrong port before the silo answers.
        if (_process.ExitCode == 0)
            errors = Regex.Replace(errors, "^Waiting: (no silo answers|connections) .*\n", "", RegexOptions.Multiline);
        return (_process.ExitCode, output, errors);
    }

    /// <summary>What the program has written to standard error so far.</summary>
    public string Errors => string.Concat(_errorLines.Select(line => line + Environment.NewLine));

    public bool HasEnded => _process.HasExited;

    /// <summary>Sends SIGTERM if the program still runs.</summary>
    public void Terminate() => Signals.Terminate(_process.Id);

    /// <summary>Ends the program at once, like SIGKILL.</summary>
    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        if (!_process.HasExited) Kill();
        _process.Dispose();
    }

    private async Task<string> ReadErrorsAsync(StreamReader errors, string source)
    {
        while (await errors.ReadLineAsync() is { } line)
        {
            TestLog.Current?.Add(source, line);
            _errorLines.Enqueue(line);
        }
        return Errors;
    }
}
