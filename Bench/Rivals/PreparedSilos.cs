using System.Diagnostics;
using System.Net;
using Orleans.Raft.Processes;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>
/// Three closed silos on a copy of a store in which every key was overwritten twice, so that their engines are already
/// reclaiming space. They are called through <c>IKvGrain</c> and the library.
/// </summary>
/// <param name="program">The assembly of the silo program.</param>
/// <param name="preparedDirectory">Holds the store. If it is missing, the store is made there.</param>
/// <param name="memoryLimit">The silos' <c>MemoryLimit</c>; 0 for the default.</param>
internal sealed class PreparedSilos(
    string name, string program, string preparedDirectory, string parentDirectory, int memoryLimit)
    : IContender, IAsyncDisposable
{
    private const int Overwrites = 2;

    /// <summary>A prepared store opens only with the secret that it was made with.</summary>
    private const string Secret = "made-up-secret-of-the-benchmark-0123456789abcdef0123456789abcdef";

    private static readonly TimeSpan s_samplePeriod = TimeSpan.FromSeconds(0.5);

    private readonly ScratchDirectory _data = ScratchDirectory.Create(parentDirectory, "large-store");
    private SiloCluster? _silos;
    private SiloClient? _client;
    private KvGrainContender? _calls;
    private long _peakRowBytes;

    public IReadOnlyList<DnsEndPoint> Endpoints => _calls!.Endpoints;

    /// <summary>Makes the prepared store, unless it exists.</summary>
    public async Task MakeStoreAsync(LoadPlan plan, TextWriter progress, CancellationToken token)
    {
        if (Directory.Exists(preparedDirectory)) return;
        await StartAsync(token);
        var clock = Stopwatch.StartNew();
        await _calls!.PrepareAsync(plan, token);
        progress.WriteLine($"{name}: filled in {clock.Elapsed.TotalSeconds:0} s");
        clock.Restart();
        await _calls.OverwriteAsync(plan, Overwrites, token);
        progress.WriteLine($"{name}: overwritten {Overwrites} times in {clock.Elapsed.TotalSeconds:0} s");
        await StopAsync();
        Directory.CreateDirectory(Path.GetDirectoryName(preparedDirectory)!);
        Directory.Move(Path.Combine(_data.Path, "data"), preparedDirectory);
    }

    /// <summary>Starts the silos on a copy of the prepared store.</summary>
    public Task StartOnCopyAsync(CancellationToken token)
    {
        // The other folders list the ports of the earlier run.
        foreach (string silo in Enumerable.Range(0, SiloCluster.Count).Select(SiloCluster.NameOf))
            Copy(Path.Combine(preparedDirectory, silo), Path.Combine(_data.Path, "data", silo));
        return StartAsync(token);
    }

    public Task<string> PrepareAsync(LoadPlan plan, CancellationToken cancellationToken) => Task.FromResult(name);

    public async Task<Measurement> RunAsync(LoadKind kind, LoadPlan plan, CancellationToken cancellationToken)
    {
        Task<Measurement> load = _calls!.RunAsync(kind, plan, cancellationToken);
        while (kind == LoadKind.Put && !load.IsCompleted)
        {
            _peakRowBytes = Math.Max(_peakRowBytes, Enumerable.Range(0, SiloCluster.Count).Max(MeasureRows));
            await Task.WhenAny(load, Task.Delay(s_samplePeriod, cancellationToken));
        }
        return await load;
    }

    public string DescribePeaks(LoadPlan plan)
    {
        double dataBytes = (double)plan.Keys * (LoadKeys.Key(0).Length + plan.ValueBytes);
        long memoryBytes =
            Enumerable.Range(0, SiloCluster.Count).Max(silo => ProcessUse.Of(_silos!.ProcessIdOf(silo)).PeakBytes);
        return $"{name}: during the puts, a silo's rows took at most {_peakRowBytes / dataBytes:0.00} times the data. "
            + $"A silo's resident memory reached {memoryBytes >> 20} MiB.";
    }

    public async ValueTask DisposeAsync()
    {
        using (_data) await StopAsync();
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (string folder in Directory.GetDirectories(from))
            Copy(folder, Path.Combine(to, Path.GetFileName(folder)));
        foreach (string file in Directory.GetFiles(from))
        {
            string copy = Path.Combine(to, Path.GetFileName(file));
            File.Copy(file, copy);
            // Otherwise the system would write the copy during a measurement.
            using FileStream written = File.OpenWrite(copy);
            written.Flush(flushToDisk: true);
        }
    }

    private long MeasureRows(int silo) =>
        new DirectoryInfo(Path.Combine(_data.Path, "data", SiloCluster.NameOf(silo), "rows"))
            .EnumerateFiles().Sum(file => file.Exists ? file.Length : 0);

    private async Task StartAsync(CancellationToken token)
    {
        _silos = ScaleCluster.CreateSilos(_data.Path, program, []);
        _silos.Variables[CartSilo.SecretVariable] = Secret;
        if (memoryLimit > 0) _silos.Variables["OrleansRaft__MemoryLimit"] = $"{memoryLimit}";
        _silos.StartMissing();
        await _silos.ReadyAsync(token);
        _client = await SiloClient.ConnectWithAsync(_silos.Gateways,
            client => client.AddOrleansRaftClient().UseOrleansRaftSecurity(security => security.Secret = Secret),
            token);
        _calls = new KvGrainContender(name, EndpointList.Parse("the gateways", _silos.Gateways), [_client.Grain]);
    }

    private async Task StopAsync()
    {
        using (_silos)
        {
            if (_client is not null) await _client.DisposeAsync();
        }
        (_silos, _client) = (null, null);
    }
}
