using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Three silos for each storage, and the servers that they need. All are removed when this is disposed.
/// </summary>
internal sealed class CartClusters(string parentDirectory, int connections) : IAsyncDisposable
{
    private readonly ScratchDirectory _data = ScratchDirectory.Create(parentDirectory, "grain-state");
    private readonly List<Process> _processes = [];
    private readonly Dictionary<CartStorage, Process> _callers = [];
    private PostgresServer? _database;
    private string? _redis;

    public async Task StartAsync(CartStorage storage, CancellationToken token)
    {
        string server = storage switch
        {
            CartStorage.Redis or CartStorage.RedisBinary => _redis ??= await StartRedisAsync(token),
            CartStorage.AdoNet => ApplicationSilo.Tune(
                (_database = await ApplicationCluster.StartDatabaseAsync(_data.Path)).ConnectionString(),
                $"Maximum Pool Size={connections}"),
            _ => _data.Path,
        };
        int[] ports = [.. Enumerable.Range(0, 2 * CartSilo.Count).Select(_ => Ports.FreePort())];
        Process[] silos =
            [.. Enumerable.Range(0, CartSilo.Count).Select(number => StartSilo(new(storage, number, ports, server)))];
        foreach (Process silo in silos)
        {
            if (await silo.StandardOutput.ReadLineAsync(token) != ApplicationSilo.Ready)
                throw new BenchException("A silo did not start; its error is above.");
        }
        _callers[storage] = silos[0];
    }

    public async Task<CartRun> RunAsync(CartStorage storage, CartLoad load, CancellationToken token)
    {
        await _callers[storage].StandardInput.WriteLineAsync(JsonSerializer.Serialize(load));
        string? answer = await _callers[storage].StandardOutput.ReadLineAsync(token);
        return answer is ['{', ..]
            ? JsonSerializer.Deserialize<CartRun>(answer)!
            : throw new BenchException($"A write to {storage} has failed. {answer}");
    }

    public async ValueTask DisposeAsync()
    {
        await ChildProcess.KillAllAsync(_processes);
        if (_database is not null) await _database.DisposeAsync();
        _data.Dispose();
    }

    private Process StartSilo(CartSilo silo)
    {
        ProcessStartInfo info = ChildProcess.Self(CartSilo.StepName, JsonSerializer.Serialize(silo));
        // This program has settings of its own. These are the defaults of an ASP.NET Core application, in hexadecimal.
        info.Environment.TryAdd("DOTNET_GCDynamicAdaptationMode", "1");
        info.Environment.TryAdd("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "46");
        return Start(info);
    }

    private Process Start(ProcessStartInfo info)
    {
        info.RedirectStandardInput = info.RedirectStandardOutput = true;
        _processes.Add(Process.Start(info)!);
        return _processes[^1];
    }

    private async Task<string> StartRedisAsync(CancellationToken token)
    {
        int port = Ports.FreePort();
        try
        {
            Process redis = Start(new ProcessStartInfo("redis-server", ["--bind", "127.0.0.1", "--port", $"{port}",
                "--dir", _data.Path, "--save", "", "--appendonly", "yes", "--appendfsync", "always"]));
            while (!(await redis.StandardOutput.ReadLineAsync(token)
                    ?? throw new BenchException("Redis did not start."))
                .Contains("Ready to accept connections", StringComparison.Ordinal)) continue;
            _ = redis.StandardOutput.BaseStream.CopyToAsync(Stream.Null, token);
            return $"127.0.0.1:{port}";
        }
        catch (Win32Exception)
        {
            throw new BenchException("redis-server is not on the PATH. Install it, or leave Redis out of --storages.");
        }
    }
}
