using System.Diagnostics;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Takes all file descriptors away from a running store, and gives them back.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class FileShortageTests : IDisposable
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);

    private readonly string _directory = Directory.CreateTempSubdirectory("files-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [LinuxFact("prlimit"), Trait(Tier.Name, Tier.Thorough)]
    public async Task The_store_resumes_after_its_engine_and_its_log_could_open_no_file()
    {
        ProcessStartInfo start = ProgramFiles.Command(Path.Combine(AppContext.BaseDirectory, "Orleans.Raft.Embedded.dll"),
            ["--data", _directory, "--nodes", "1", "--groups", "1", "--timeout", "20"]);
        // .NET ends the process if it cannot start a thread for its pool or for its compiler.
        start.Environment["DOTNET_TC_BackgroundWorkerTimeoutMs"] = "ffffffff";
        start.Environment["DOTNET_ThreadPool_ForceMinWorkerThreads"] = "2";
        start.Environment["DOTNET_ThreadPool_ForceMaxWorkerThreads"] = "2";
        start.Environment["DOTNET_ThreadPool_ThreadsToKeepAlive"] = "2";
        // Precompiled code loads an assembly only in the branch that needs it, and then could not open its file.
        start.Environment["DOTNET_ReadyToRun_ExcludeList"] = string.Join(';',
            Directory.EnumerateFiles(AppContext.BaseDirectory, "Orleans.Raft.*.dll").Select(Path.GetFileNameWithoutExtension));
        using var store = ShellProcess.Start(start, logFile: null);
        string value = new('x', 900_000);
        int keys = 0;
        // The runtime loads what it needs for writes, checkpoints and errors.
        while (keys < 50) Assert.Equal("OK", await PutAsync());
        Assert.StartsWith("ERR", await AskAsync("put \"\" x"));

        await LimitAsync(store, "3:");
        // The log's next segment and RocksDB's next file are both needed within so many bytes.
        while (await PutAsync() == "OK" && keys < 250) { }
        Assert.True(keys < 250, "The store needed no file.");
        await LimitAsync(store, "1024:");

        using var deadline = new CancellationTokenSource(Deadline);
        while (await PutAsync() is not "OK" and var answer)
            Assert.True(store.IsRunning && !deadline.IsCancellationRequested, $"{answer} {store.Errors}");
        for (int last = keys + 100; keys < last;) Assert.Equal("OK", await PutAsync());
        Assert.Equal(value, await AskAsync("get k0"));
        Assert.DoesNotContain("crit", store.Errors, StringComparison.OrdinalIgnoreCase);

        Task<string?> PutAsync() => AskAsync($"put k{keys++} {value}");

        async Task<string?> AskAsync(string command) =>
            await store.SendAsync(command) ? await store.ReadLineAsync(Deadline) : store.Errors;
    }

    private static async Task LimitAsync(ShellProcess store, string limit)
    {
        using Process prlimit = Process.Start("prlimit", ["--pid", $"{store.Id}", $"--nofile={limit}"]);
        await prlimit.WaitForExitAsync();
        Assert.True(prlimit.ExitCode == 0, store.Errors);
    }
}
