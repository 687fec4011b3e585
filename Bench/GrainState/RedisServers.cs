using System.ComponentModel;
using System.Diagnostics;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Starts Redis and the servers that speak its protocol. Each flushes a write before it answers.</summary>
internal sealed class RedisServers(string directory) : IAsyncDisposable
{
    private const string Ready = "Ready to accept connections";

    private readonly List<Process> _processes = [];

    /// <summary>The storages that need such a server.</summary>
    public static IReadOnlyList<CartStorage> Storages { get; } =
    [
        CartStorage.Redis, CartStorage.RedisBinary, CartStorage.RedisReplicated, CartStorage.Valkey, CartStorage.Garnet,
    ];

    public IReadOnlyList<Process> Processes => _processes;

    /// <summary>Starts the server of a storage.</summary>
    /// <returns>The endpoint for clients.</returns>
    public async Task<string> StartAsync(CartStorage storage, CancellationToken token)
    {
        int port = Ports.FreePort();
        await (storage switch
        {
            // Orleans writes with a script, which must be atomic. The log is truncated as Redis' rewrites do it.
            // Garnet's native device needs a newer C library than Debian 12 has.
            CartStorage.Garnet => RunAsync("garnet-server", port, Ready, ["--checkpointdir", FolderOf(port), "--device-type", "RandomAccess",
                "--aof", "--aof-commit-wait", "--aof-size-limit", "1g", "--lua", "--lua-transaction-mode"], token),
            CartStorage.Valkey => RunRedisAsync("valkey-server", port, Ready, [], token),
            _ => RunRedisAsync("redis-server", port, Ready, ["--repl-diskless-sync-delay", "0"], token),
        });
        for (int replica = 0; storage == CartStorage.RedisReplicated && replica < 2; replica++)
        {
            await RunRedisAsync("redis-server", Ports.FreePort(), "sync: Finished with success",
                ["--replicaof", "127.0.0.1", $"{port}"], token);
        }
        return $"127.0.0.1:{port}";
    }

    public async ValueTask DisposeAsync() => await ChildProcess.KillAllAsync(_processes);

    private string FolderOf(int port) => Directory.CreateDirectory(Path.Combine(directory, $"redis-{port}")).FullName;

    private Task RunRedisAsync(string program, int port, string ready, string[] role, CancellationToken token) =>
        RunAsync(program, port, ready,
            ["--dir", FolderOf(port), "--save", "", "--appendonly", "yes", "--appendfsync", "always", .. role], token);

    /// <param name="ready">The server prints a line with this text once it serves.</param>
    private async Task RunAsync(string program, int port, string ready, string[] options, CancellationToken token)
    {
        var info = new ProcessStartInfo(program, ["--bind", "127.0.0.1", "--port", $"{port}", .. options]);
        info.RedirectStandardInput = info.RedirectStandardOutput = true;
        try
        {
            _processes.Add(Process.Start(info)!);
        }
        catch (Win32Exception)
        {
            throw new BenchException(
                $"{program} is not on the PATH. Use Bench/with-rivals, or leave its storages out of --storages.");
        }
        StreamReader output = _processes[^1].StandardOutput;
        for (string line = ""; !line.Contains(ready, StringComparison.Ordinal);)
            line = await output.ReadLineAsync(token) ?? throw new BenchException($"{program} did not start: {line}");
        _ = output.BaseStream.CopyToAsync(Stream.Null, token);
    }
}
