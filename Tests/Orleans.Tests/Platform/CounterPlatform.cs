using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Runs samples/Counter as a container platform would, with signals and /health alone. It keeps calling the counters
/// through the silos that are ready, as a load balancer does.
/// </summary>
internal sealed class CounterPlatform : IAsyncDisposable
{
    private const int Counters = 24;

    private readonly string _directory = Directory.CreateTempSubdirectory("platform-").FullName;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly ApplicationSilos _clients = new();
    private readonly ConcurrentDictionary<string, Pod> _pods = new();
    private readonly long[] _acknowledged = new long[Counters];
    private readonly ConcurrentQueue<(long Start, long End, string Why)> _failures = [];
    private readonly ConcurrentQueue<(long Start, long End)> _outages = [];
    private readonly CancellationTokenSource _ended = new();
    private Task _calling = Task.CompletedTask;

    /// <summary>The ports in the list of seeds.</summary>
    public int[] Seeds { get; } = ReservedPorts.Next(3);

    public string Summary => $"{_acknowledged.Sum()} calls were answered, and {_failures.Count} failed";

    /// <summary>Starts the silos s0, s1 and so on, of which the first three are listed. Then the calls begin.</summary>
    public async Task BeginAsync(int silos, params string[] settings)
    {
        await Task.WhenAll(Enumerable.Range(0, silos).Select(
            number => StartAsync($"s{number}", number < Seeds.Length ? Seeds[number] : null, settings)));
        _calling = Task.Run(CallAsync);
    }

    /// <summary>Starts a silo, with the directory of its name, and waits until it is ready.</summary>
    /// <param name="seedPort">Null for a silo that is not listed. It gets an address of its own, as on another host.
    /// </param>
    public async Task StartAsync(string name, int? seedPort = null, params string[] settings)
    {
        var pod = new Pod(ReservedPorts.Next(), seedPort ?? ReservedPorts.Next());
        pod.Process = ProgramProcess.Start("Counter",
        [
            $"urls=http://127.0.0.1:{pod.Web}", $"contentRoot={_directory}", "hostBuilder:reloadConfigOnChange=false",
            "Logging:Console:LogToStandardErrorThreshold=Trace", "Logging:LogLevel:Default=Warning",
            $"OrleansRaft:Name={name}", $"OrleansRaft:DataDirectory={DirectoryOf(name)}",
            $"OrleansRaft:Seeds={ReservedPorts.AsSeeds(Seeds)}", $"OrleansRaft:SiloPort={ReservedPorts.Next()}",
            $"OrleansRaft:GatewayPort={ReservedPorts.Next()}", $"OrleansRaft:SeedPort={pod.SeedPort}",
            $"OrleansRaft:Address={(seedPort is null ? "127.0.0.2" : "127.0.0.1")}", .. settings,
        ]);
        _pods[name] = pod;
        await RaftTestCluster.WaitAsync($"{name} is ready", async () =>
        {
            if (pod.Process.HasEnded) Assert.Fail((await pod.Process.EndAsync()).Errors);
            return await HealthOfAsync(name) is "Healthy" or "Degraded";
        });
        pod.IsReady = true;
    }

    public string DirectoryOf(string name) => Path.Combine(_directory, name);

    /// <summary>Signals silos at once, and returns their logs when they have ended.</summary>
    public async Task<string> StopAsync(params string[] names)
    {
        long start = Stopwatch.GetTimestamp();
        Pod[] pods = Array.ConvertAll(names, Remove);
        foreach (Pod pod in pods) pod.Process.Terminate();
        var ends = await Task.WhenAll(pods.Select(pod => pod.Process.EndAsync()));
        _outages.Enqueue((start, Stopwatch.GetTimestamp()));
        foreach (Pod pod in pods) pod.Process.Dispose();
        Assert.All(ends, end => Assert.True(end.ExitCode == 0, end.Errors));
        return string.Concat(ends.Select(end => end.Errors));
    }

    /// <summary>Kills silos, and waits until every counter answers through every other silo.</summary>
    public async Task KillAsync(params string[] names)
    {
        long start = Stopwatch.GetTimestamp();
        foreach (string name in names) Remove(name).Process.Dispose();
        foreach (Pod pod in _pods.Values)
            for (int counter = 0; counter < Counters; counter++) await ReadAsync(pod, counter);
        _outages.Enqueue((start, Stopwatch.GetTimestamp()));
    }

    /// <summary>Kills all silos at once and deletes their directories.</summary>
    /// <param name="waitForBackupAsync">
    /// Runs while the calls go on. What was acknowledged before must come back.
    /// </param>
    public async Task DestroyAsync(Func<Task> waitForBackupAsync)
    {
        await RaftTestCluster.WaitAsync("every counter has counted", () => Task.FromResult(_acknowledged.Min() > 0));
        long[] saved = [.. _acknowledged];
        await waitForBackupAsync();
        long start = Stopwatch.GetTimestamp();
        foreach (string name in _pods.Keys) Remove(name).Process.Dispose();
        await _ended.CancelAsync();
        await _calling;
        _outages.Enqueue((start, Stopwatch.GetTimestamp()));
        foreach (string folder in Directory.GetDirectories(_directory, "s?")) Directory.Delete(folder, recursive: true);
        saved.CopyTo(_acknowledged, 0);
    }

    /// <summary>What /health says; null if it does not answer.</summary>
    public async Task<string?> HealthOfAsync(string name)
    {
        try
        {
            using HttpResponseMessage response = await _http.GetAsync($"http://127.0.0.1:{_pods[name].Web}/health");
            return await response.Content.ReadAsStringAsync();
        }
        catch (HttpRequestException failure) when (failure.HttpRequestError == HttpRequestError.ConnectionError)
        {
            return null;
        }
    }

    public Task<TimeSpan> ReachAsync(string name, string health) =>
        RaftTestCluster.WaitAsync($"{name} is {health}", async () => await HealthOfAsync(name) == health);

    /// <summary>Runs work on a client that lives only meanwhile.</summary>
    public async Task<T> AskAsync<T>(Func<IHost, Task<T>> work)
    {
        IHost client = await _clients.ConnectAsync(Seeds);
        T result = await work(client);
        await _clients.StopAsync(client);
        return result;
    }

    public Task<ClusterStatus> StatusAsync() =>
        AskAsync(client => client.Get<IClusterAdministration>().GetStatusAsync());

    /// <summary>Ends the calls. None may have failed outside a stop, and no acknowledged one may be lost.</summary>
    public async Task CheckAsync()
    {
        await _ended.CancelAsync();
        await _calling;
        Assert.Empty(_failures.Where(call => !_outages.Any(stop => call.Start <= stop.End && stop.Start <= call.End))
            .Select(call => call.Why));
        for (int counter = 0; counter < Counters; counter++)
            Assert.InRange(await ReadAsync(_pods.Values.First(), counter), _acknowledged[counter], long.MaxValue);
        Assert.InRange(_acknowledged.Sum(), 1, long.MaxValue);
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        await _clients.DisposeAsync();
        foreach (Pod pod in _pods.Values) pod.Process.Dispose();
        await _calling;
        _http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private Pod Remove(string name) => _pods.TryRemove(name, out Pod? pod) ? pod : throw new ArgumentException(name);

    private async Task<long> ReadAsync(Pod pod, int counter)
    {
        HttpResponseMessage? response = null;
        await RaftTestCluster.WaitAsync($"counter {counter} answers", async () =>
            (response = await _http.GetAsync($"http://127.0.0.1:{pod.Web}/counters/{counter}")).IsSuccessStatusCode);
        return (await response!.Content.ReadFromJsonAsync<View>())!.Value;
    }

    private async Task CallAsync()
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(40));
        for (int call = 0; !_ended.IsCancellationRequested && await pace.WaitForNextTickAsync(); call++)
        {
            long start = Stopwatch.GetTimestamp();
            if (_pods.Values.Where(pod => pod.IsReady).ToArray() is not { Length: > 0 } ready) continue;
            int counter = call % Counters;
            try
            {
                using HttpResponseMessage response = await _http.PostAsync(
                    $"http://127.0.0.1:{ready[call / Counters % ready.Length].Web}/counters/{counter}", null);
                _acknowledged[counter] = Math.Max(_acknowledged[counter] + 1,
                    await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<long>());
            }
            catch (HttpRequestException failure)
            {
                _failures.Enqueue((start, Stopwatch.GetTimestamp(), $"call {call}: {failure.Message}"));
            }
        }
    }

    private sealed record View(long Value);

    private sealed record Pod(int Web, int SeedPort)
    {
        public ProgramProcess Process { get; set; } = null!;

        public bool IsReady { get; set; }
    }
}
