using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Chaos;

/// <summary>Three silos that are killed and paused, and of which one runs out of disk.</summary>
public sealed class SilosChaosHost : IChaosHost
{
    private readonly ChaosSilos _silos;
    private readonly SmallDisk? _disk;
    private readonly Dictionary<string, Fault> _faults = [];
    private readonly Dictionary<string, string> _impossible = [];

    public SilosChaosHost(string directory, int clients, long diskBytes)
    {
        _silos = new ChaosSilos(directory, clients);
        string mounted = Directory.CreateDirectory(Path.Combine(directory, "small")).FullName;
        _disk = SmallDisk.TryMount(mounted, diskBytes, out string? reason);
        _faults["kill"] = KillAsync;
        if (PausedProcess.Obstacle is { } obstacle) _impossible["stop"] = obstacle;
        else _faults["stop"] = StopAsync;
        if (_disk is null)
        {
            _impossible["full"] = $"a small disk cannot be mounted: {reason}";
            return;
        }
        _silos.Cluster.PutOn(Last, _disk.Entrance, mounted);
        _faults["full"] = new SmallDiskFault(_disk, SiloCluster.NameOf(Last), StoreOf(0), _silos.Link.StatusAsync,
            RestartLastAsync).RunAsync;
    }

    public IReadOnlyDictionary<string, Fault> Faults => _faults;

    public IReadOnlyDictionary<string, string> Impossible => _impossible;

    private static int Last => SiloCluster.Count - 1;

    public Task StartAsync(CancellationToken cancellation) => _silos.StartAsync(cancellation);

    public IKeyValueStore StoreOf(int client) => _silos.Link.StoreOf(client);

    public void CutOff(string why) => _silos.Link.CutOff(why);

    public Task<IReadOnlyList<string>> FindProblemsAsync() => _silos.FindProblemsAsync();

    public ValueTask DisposeAsync()
    {
        _silos.Dispose();
        _disk?.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task KillAsync(Random random, Action<string> say, CancellationToken cancellation)
    {
        int[] victims = Draw(random, random.Next(5) switch { 0 => SiloCluster.Count, 1 => 2, _ => 1 });
        say($"kill: {Names(victims)}");
        foreach (int silo in victims) _silos.Cluster.Kill(silo);
        await Task.Delay(random.Next(2000), cancellation);
        await _silos.RestartAsync(cancellation);
        say("kill: started again and serving");
    }

    private async Task StopAsync(Random random, Action<string> say, CancellationToken cancellation)
    {
        int[] victims = Draw(random, random.Next(4) == 0 ? 2 : 1);
        TimeSpan pause = Pauses.Draw(random);
        // Sometimes a paused silo wakes up to find that another silo has died.
        int? killed = random.Next(4) == 0 ? Enumerable.Range(0, SiloCluster.Count).Except(victims).First() : null;
        string besides = killed is { } other ? $", and kill {Names([other])}" : "";
        say($"stop: {Names(victims)} for {pause.TotalSeconds:F1} s{besides}");
        PausedProcess[] paused = [.. victims.Select(_silos.Cluster.Stop)];
        try
        {
            if (killed is { } silo) _silos.Cluster.Kill(silo);
            await Task.Delay(pause, cancellation);
        }
        finally
        {
            foreach (PausedProcess process in paused) process.Dispose();
        }
        if (killed is not null) await _silos.RestartAsync(cancellation);
        say($"stop: continued{(killed is null ? "" : " and started again")}");
    }

    private Task RestartLastAsync(CancellationToken cancellation)
    {
        _silos.Cluster.Kill(Last);
        return _silos.RestartAsync(cancellation);
    }

    private static int[] Draw(Random random, int count)
    {
        int[] silos = [.. Enumerable.Range(0, SiloCluster.Count)];
        random.Shuffle(silos);
        return silos[..count];
    }

    private static string Names(IEnumerable<int> silos) => string.Join(", ", silos.Order().Select(SiloCluster.NameOf));
}
