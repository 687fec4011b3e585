using System.Diagnostics;
using System.Net.NetworkInformation;
using System.Security.Cryptography;
using System.Text.Json;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Three silos with all storages, and the servers that they need. All are removed when this is disposed.</summary>
internal sealed class CartCluster(string parentDirectory, int connections) : IAsyncDisposable
{
    private const int QuietBytes = 256 << 10;

    private static readonly TimeSpan QuietTime = TimeSpan.FromMilliseconds(120);

    /// <summary>Lets what a run has left to do, such as the followers' last entries, count for that run.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromMilliseconds(15);

    private static readonly TimeSpan SilenceTime = TimeSpan.FromSeconds(1.2);

    private readonly ScratchDirectory _data = ScratchDirectory.Create(parentDirectory, "grain-state");
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);
    private ApplicationProcesses? _silos;
    private RedisServers? _redis;
    private PostgresServer? _database;

    /// <summary>Whether the silos get a secret, so that their traffic is encrypted.</summary>
    public bool IsClosed { get; init; }

    /// <inheritdoc cref="CartSilo.MemoryLimit"/>
    public int? MemoryLimit { get; init; }

    private TimeSpan ProcessorTime =>
        _silos!.ProcessorTime + TimeSpan.FromTicks(_redis!.Processes.Sum(one => one.TotalProcessorTime.Ticks));

    private IEnumerable<int> ProcessIds =>
        [.. _silos!.Running.Select(silo => silo.Id), .. _redis!.Processes.Select(one => one.Id)];

    private long DiskBytes => OperatingSystem.IsLinux() ? ProcessIds.Sum(id => ProcessUse.Of(id).WrittenBytes) : 0;

    private static long NetworkBytes => NetworkInterface.GetAllNetworkInterfaces()
        .Where(one => one.NetworkInterfaceType == NetworkInterfaceType.Loopback).Sum(one => one.GetIPStatistics().BytesSent);

    public async Task StartAsync(CartStorage[] storages, bool sharesJson, CancellationToken token)
    {
        if (storages.Contains(CartStorage.AdoNet)) _database = await ApplicationCluster.StartDatabaseAsync(_data.Path);
        _redis = new RedisServers(_data.Path);
        Dictionary<CartStorage, string> endpoints = [];
        foreach (CartStorage storage in storages.Intersect(RedisServers.Storages))
            endpoints[storage] = await _redis.StartAsync(storage, token);
        var servers = new CartServers(endpoints,
            _database is null ? null : ApplicationSilo.Tune(_database.ConnectionString(), $"Maximum Pool Size={connections}"));
        _silos = new(_data.Path, Timeout.InfiniteTimeSpan, number => CommandOf(
            new(number, [.. _silos!.SiloPorts, .. _silos.SeedPorts], _data.Path, servers)
            {
                SharesJson = sharesJson,
                MemoryLimit = MemoryLimit,
            }));
        await _silos.StartMissingAsync(token);
        // Grains can be placed on a silo only once its manifest has arrived.
        await Task.Delay(TimeSpan.FromSeconds(2), token);
    }

    /// <summary>Kills a silo, and starts it again with its data.</summary>
    public async Task RestartLastSiloAsync(CancellationToken token)
    {
        await _silos!.EndAsync(CartSilo.Count - 1, kills: true);
        await _silos.StartMissingAsync(token);
    }

    /// <exception cref="BenchException">A call has failed.</exception>
    public async Task<CartRun> RunAsync(CartLoad load, CancellationToken token) => await TryRunAsync(load, token) switch
    {
        { Failures.Count: 0 } run => run,
        var run => throw new BenchException($"Writes to {load.Storage} have failed: {string.Join(", ", run.Failures)}"),
    };

    public async Task<CartRun> TryRunAsync(CartLoad load, CancellationToken token)
    {
        (long network, long disk, TimeSpan before) = (NetworkBytes, DiskBytes, ProcessorTime);
        CartRun run = await AskAsync(0, load, token);
        await Task.Delay(Aftermath, token);
        if (load is { Lines: > 0, Settles: true }) await WaitForQuietDisksAsync(QuietTime, token);
        run = run with { ProcessorTime = ProcessorTime - before, DiskBytes = DiskBytes - disk, NetworkBytes = NetworkBytes - network };
        // The ticks of groups that are still awake must not count for the next run.
        if (load is { Groups: > 1, Settles: true }) await Task.Delay(SilenceTime, token);
        return run;
    }

    /// <summary>The counters of each silo.</summary>
    public Task<Dictionary<string, double>[]> CountAsync(CancellationToken token) => Task.WhenAll(
        Enumerable.Range(0, CartSilo.Count).Select(async silo =>
            (await AskAsync(silo, new CartLoad(default, Callers: 0, Activates: false, Seconds: 0), token)).Counts));

    /// <summary>Large states leave checkpoints, compactions and rewrites of Redis' log behind.</summary>
    public async Task WaitForQuietDisksAsync(TimeSpan time, CancellationToken token)
    {
        long before;
        do
        {
            before = DiskBytes;
            await Task.Delay(time, token);
        }
        while (DiskBytes - before > QuietBytes);
    }

    public async ValueTask DisposeAsync()
    {
        _silos?.Dispose();
        if (_redis is not null) await _redis.DisposeAsync();
        if (_database is not null) await _database.DisposeAsync();
        _data.Dispose();
    }

    private async Task<CartRun> AskAsync(int silo, CartLoad load, CancellationToken token) =>
        JsonSerializer.Deserialize<CartRun>(await _silos!.AskAsync(silo, JsonSerializer.Serialize(load), token))!;

    private ProcessStartInfo CommandOf(CartSilo silo)
    {
        ProcessStartInfo info = ChildProcess.Self(CartSilo.StepName, JsonSerializer.Serialize(silo));
        // This program has settings of its own. These are the defaults of an ASP.NET Core application, in hexadecimal.
        info.Environment.TryAdd("DOTNET_GCDynamicAdaptationMode", "1");
        info.Environment.TryAdd("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "46");
        if (IsClosed) info.Environment[CartSilo.SecretVariable] = _secret;
        else info.Environment.Remove(CartSilo.SecretVariable);
        return info;
    }
}
