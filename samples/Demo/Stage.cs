using System.Collections.Concurrent;
using System.Diagnostics;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Demo;

/// <summary>The processes of a demonstration, and their temporary folder. No process outlives this one.</summary>
internal sealed class Stage(CancellationToken interruption) : IDisposable
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);

    private readonly string _folder = Directory.CreateTempSubdirectory("orleans-raft-demo-").FullName;
    private readonly Dictionary<string, Process> _running = [];
    private readonly ConcurrentQueue<string> _lines = [];

    public CancellationToken Interruption => interruption;

    public string LastLines => string.Join('\n', _lines);

    public string PathOf(string name) => Path.Combine(_folder, name);

    /// <returns>Completes when the program prints that it is ready.</returns>
    public Task Start(string name, string project, params string[] arguments)
    {
        ProcessStartInfo start = ProgramFiles.Command(ProgramFiles.Find(project), arguments);
        (start.WorkingDirectory, start.RedirectStandardOutput, start.RedirectStandardError) = (_folder, true, true);
        LifeLine.Tie(start);
        var ready = new TaskCompletionSource();
        Process process = _running[name] = Process.Start(start)!;
        process.OutputDataReceived += (_, line) => Note(line.Data);
        process.ErrorDataReceived += (_, line) => Note(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return ready.Task;

        void Note(string? line)
        {
            if (line is null) return;
            if (line.StartsWith("ready ", StringComparison.Ordinal)) ready.TrySetResult();
            _lines.Enqueue($"{name}: {line}");
            if (_lines.Count > 60) _lines.TryDequeue(out _);
        }
    }

    /// <summary>Ends a process as <c>kill -9</c> does.</summary>
    public void Kill(string name)
    {
        using Process process = _running[name];
        _running.Remove(name);
        process.Kill();
        process.WaitForExit();
    }

    /// <summary>Asks until there is an answer. Fails if a process has ended by itself.</summary>
    public async Task<string> WaitForAsync(string what, Func<Task<string?>> ask)
    {
        for (var waited = Stopwatch.StartNew(); waited.Elapsed < Deadline; await Task.Delay(200, interruption))
        {
            string? answer = await ask();
            if (_running.FirstOrDefault(one => one.Value.HasExited).Key is { } ended) throw new InvalidOperationException($"{ended} has ended.");
            if (answer is not null) return answer;
        }
        throw new InvalidOperationException($"Waited {Deadline.TotalMinutes} minutes for {what}.");
    }

    /// <summary>Waits until all processes have ended, and reports each.</summary>
    public Task WatchAsync() => Task.WhenAll(_running.Select(async one =>
    {
        await one.Value.WaitForExitAsync(interruption);
        Console.WriteLine($"{one.Key} has ended with {one.Value.ExitCode}.");
    }));

    public void Dispose()
    {
        _running.Keys.ToList().ForEach(Kill);
        try
        {
            Directory.Delete(_folder, recursive: true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"{_folder} is left behind: {failure.Message}");
        }
    }
}
