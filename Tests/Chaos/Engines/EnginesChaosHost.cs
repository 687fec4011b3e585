using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Chaos;

/// <summary>
/// Three silos with rows on disk, which are killed while their engines work. Where disks can be mounted, every second
/// kill also cuts the power of the silo's disk. After each fault, all replicas must hold the same rows.
/// </summary>
public sealed class EnginesChaosHost : IChaosHost
{
    private readonly ChaosSilos _silos;
    private readonly Ballast _ballast;
    private readonly string[] _data = new string[SiloCluster.Count];
    private readonly VolatileDisk?[] _disks = new VolatileDisk?[SiloCluster.Count];
    private readonly Dictionary<string, Fault> _faults = [];
    private readonly Dictionary<string, string> _impossible = [];
    private int _splits;

    public EnginesChaosHost(string directory, int clients)
    {
        // So little memory makes RocksDB's write buffers small, and its compactions frequent.
        _silos = new ChaosSilos(directory, clients, "--memory-limit", "64", "--verbose");
        _ballast = new Ballast(StoreOf(0));
        for (int silo = 0; silo < SiloCluster.Count; silo++)
        {
            string data = Directory.CreateDirectory(Path.Combine(directory, $"disk-{silo + 1}")).FullName;
            VolatileDisk? disk = _disks[silo] = VolatileDisk.TryMount(data, out string? reason);
            if (disk is null) _impossible["power"] = $"a disk that loses unflushed data cannot be mounted: {reason}";
            Cluster.PutOn(silo, disk?.Entrance ?? [], data);
            _data[silo] = disk?.Outside ?? data;
            UseEngine(silo, StoreEngine.Disk);
        }
        Add("checkpoint", (blow, end) => _ballast.WriteDuringAsync(blow.AtAsync(WriteOf(blow, end)), end));
        Add("compaction", (blow, end) =>
            _ballast.WriteDuringAsync(blow.AtAsync(EngineMoments.CompactionAsync(_data[blow.Silo], end)), end));
        Add("split", SplitAsync);
        Add("installation", InstallAsync);
        Add("ingestion", IngestAsync);
        Add("conversion", ConvertAsync);
        if (_impossible.Count == 0) Add("power", CutAllAsync);
    }

    public IReadOnlyDictionary<string, Fault> Faults => _faults;

    public IReadOnlyDictionary<string, string> Impossible => _impossible;

    private SiloCluster Cluster => _silos.Cluster;

    public async Task StartAsync(CancellationToken cancellation)
    {
        await _silos.StartAsync(cancellation);
        await _ballast.WriteAllAsync(cancellation);
    }

    public IKeyValueStore StoreOf(int client) => _silos.Link.StoreOf(client);

    public void CutOff(string why) => _silos.Link.CutOff(why);

    public async Task<IReadOnlyList<string>> FindProblemsAsync() => await _silos.FindProblemsAsync() is [_, ..] problems
        ? problems
        : [.. (await _silos.Link.Process.CallAsync(0, "check")).Select(PipeText.Text)];

    public ValueTask DisposeAsync()
    {
        _silos.Dispose();
        foreach (VolatileDisk? disk in _disks) disk?.Dispose();
        return ValueTask.CompletedTask;
    }

    private void Add(string kind, Func<Blow, CancellationToken, Task> strikeAsync) =>
        _faults[kind] = async (random, say, cancellation) =>
        {
            var blow = new Blow(this, random.Next(SiloCluster.Count), random, line => say($"{kind}: {line}"));
            await strikeAsync(blow, cancellation);
            await _silos.RestartAsync(cancellation);
            await _ballast.CheckAsync(cancellation);
        };

    private Task WriteOf(Blow blow, CancellationToken end) => EngineMoments.WriteAsync(_data[blow.Silo], end);

    private void UseEngine(int silo, StoreEngine engine) => Cluster.UseArguments(silo, "--engine", $"{engine}");

    private async Task SplitAsync(Blow blow, CancellationToken end)
    {
        Task struck = blow.AtAsync(Cluster.LoggedAsync(blow.Silo, ": split at ", end));
        string key = $"{Keys.FirstCharacters[blow.Random.Next(Keys.FirstCharacters.Length)]}ballast-5-{++_splits}";
        await _silos.Link.Process.CallAsync(0, "split", PipeText.Word(key));
        await struck;
    }

    private async Task MakeNeedSnapshotsAsync(int silo, CancellationToken end)
    {
        Cluster.Kill(silo);
        // The leaders keep a few megabytes of their logs for a silo that is away.
        for (int i = 0; i < 3; i++) await _ballast.WriteAllAsync(end);
    }

    private async Task IngestAsync(Blow blow, CancellationToken end)
    {
        await MakeNeedSnapshotsAsync(blow.Silo, end);
        Task moment = EngineMoments.IngestionAsync(_data[blow.Silo], isLinked: blow.Random.Next(3) > 0, end);
        Cluster.StartMissing();
        await blow.AtAsync(moment);
    }

    private async Task InstallAsync(Blow blow, CancellationToken end)
    {
        await MakeNeedSnapshotsAsync(blow.Silo, end);
        Task sending = Task.WhenAny(Enumerable.Range(0, SiloCluster.Count).Where(silo => silo != blow.Silo)
            .Select(silo => Cluster.LoggedAsync(silo, ": sending snapshot ", end))).Unwrap();
        Cluster.StartMissing();
        await sending;
        await blow.AtAsync(WriteOf(blow, end));
    }

    /// <summary>Interrupts a conversion to memory, and then one back to the disk.</summary>
    private async Task ConvertAsync(Blow blow, CancellationToken end)
    {
        foreach (StoreEngine engine in new[] { StoreEngine.Memory, StoreEngine.Disk })
        {
            Cluster.Kill(blow.Silo);
            UseEngine(blow.Silo, engine);
            Cluster.StartMissing();
            await Cluster.LoggedAsync(blow.Silo, ": converts its rows ", end);
            await blow.AtAsync(engine == StoreEngine.Disk
                ? WriteOf(blow, end)
                : Task.Delay(blow.Random.Next(1500), end));
            if (engine == StoreEngine.Disk) return;
            Cluster.StartMissing();
            await Cluster.Ready(blow.Silo).WaitAsync(end);
            while (Directory.EnumerateDirectories(_data[blow.Silo], "rows", SearchOption.AllDirectories).Any())
                await Task.Delay(100, end);
        }
    }

    /// <summary>Cuts the power of all disks at once, so that no replica can make up for another's loss.</summary>
    private Task CutAllAsync(Blow blow, CancellationToken end)
    {
        return _ballast.WriteDuringAsync(CutAsync(), end);

        async Task CutAsync()
        {
            await WriteOf(blow, end);
            await Task.Delay(blow.Random.Next(100), end);
            Parallel.For(0, SiloCluster.Count, Cluster.Kill);
            foreach (VolatileDisk? disk in _disks) disk!.CutPower();
            blow.Say("all silos lose their power");
            Cluster.StartMissing();
        }
    }

    /// <summary>Ends one silo at a chosen moment.</summary>
    private sealed record Blow(EnginesChaosHost Host, int Silo, Random Random, Action<string> Say)
    {
        public async Task AtAsync(Task moment)
        {
            VolatileDisk? disk = Random.Next(2) == 0 ? Host._disks[Silo] : null;
            await moment;
            Host.Cluster.Kill(Silo);
            disk?.CutPower();
            Say($"{SiloCluster.NameOf(Silo)} {(disk is null ? "is killed" : "loses its power")}");
        }
    }
}
