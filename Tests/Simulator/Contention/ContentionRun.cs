using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>What a <see cref="ContentionRun"/> does.</summary>
internal sealed record ContentionOptions(int Seed, ContentionLoad Load)
{
    /// <summary>Null to draw 1 to 8 from the seed.</summary>
    public int? Clients { get; init; }

    /// <summary>Simulated seconds of load. The default is longer than a call's timeout.</summary>
    public double Seconds { get; init; } = 6;

    /// <summary>The highest feature level that the nodes know.</summary>
    public int Level { get; init; } = FeatureLevel.Highest.Number;

    public FaultPoints Faults { get; init; }
}

/// <summary>The times of one kind of call, in simulated milliseconds.</summary>
internal sealed record CallFigures(string Kind, int Count, double Median, double Slowest)
{
    public override string ToString() => $"{Count} {Kind} (median {Median:0} ms, slowest {Slowest:0} ms)";
}

/// <summary>
/// Lets callers contend for a few keys of a healthy store. Every call must succeed within its timeout, and no increment
/// may be lost or applied twice.
/// </summary>
internal sealed class ContentionRun(ContentionOptions options)
{
    private static readonly TimeSpan s_limit = new KvClientOptions().Timeout;

    private readonly Random _random = new(options.Seed);
    private readonly SortedDictionary<string, List<double>> _times = new(StringComparer.Ordinal);
    private string? _violation;

    public IEnumerable<CallFigures> Figures => _times.Select(kind =>
        new CallFigures(kind.Key, kind.Value.Count, kind.Value.Order().ElementAt(kind.Value.Count / 2),
            kind.Value.Max()));

    /// <returns>The first violation; null if there is none.</returns>
    public string? Run()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = (ulong)options.Seed,
            Groups = ContentionCalls.Groups,
            Faults = options.Faults,
            RandomOrder = true,
            SparesTicks = true,
            Engine = _ => options.Seed % 2 == 0 ? StoreEngine.Disk : StoreEngine.Memory,
            PerNode = node => node with { KnownLevel = options.Level },
        });
        cluster.Network.Faults =
            new NetworkFaults { Delay = (TimeSpan.FromMilliseconds(0.3), TimeSpan.FromMilliseconds(1)) };
        KvClient[] clients =
            [.. Enumerable.Range(0, options.Clients ?? _random.Next(1, 9)).Select(_ => Connect(cluster))];
        var calls = new ContentionCalls(clients[0], cluster, _random);
        TimeSpan end = cluster.Time.Now + TimeSpan.FromSeconds(options.Seconds);
        Running<bool>[] callers = [.. calls.CallersOf(options.Load).Select((caller, number) =>
            cluster.Begin(() => CallUntilAsync(caller, clients[number % clients.Length], number, cluster.Time, end)))];
        cluster.RunFor(TimeSpan.FromSeconds(options.Seconds));
        // A call that ends later has failed or is late, and says so itself.
        for (int steps = 0; steps < 60 && !Array.TrueForAll(callers, caller => caller.HasEnded); steps++)
            cluster.RunFor(s_limit / 20);
        if (!Array.TrueForAll(callers, caller => caller.HasEnded && caller.Result)) _violation ??= "a call never ends";
        return _violation ?? cluster.Run(calls.FindLostIncrementAsync) ?? cluster.Run(calls.FindWrongStockAsync);
    }

    /// <summary>In a mix, some clients are farther away than others.</summary>
    private KvClient Connect(StoreCluster cluster) => cluster.CreateWrappedClient(connection =>
        options.Load == ContentionLoad.Mixed
            ? new DistantConnection(connection, cluster.Time, TimeSpan.FromMilliseconds(_random.Next(3)), default)
            : connection);

    private async Task CallUntilAsync(Caller caller, KvClient client, int number, VirtualTime time, TimeSpan end)
    {
        while (time.Now < end && _violation is null)
        {
            TimeSpan start = time.Now;
            try
            {
                await caller.Call(client, number);
            }
            catch (KeyValueException failure)
            {
                _violation ??= $"one of the {caller.Kind} failed in a healthy store: {failure.Message}";
            }
            TimeSpan taken = time.Now - start;
            if (taken > s_limit)
                _violation ??= $"one of the {caller.Kind} took {taken.TotalSeconds:0.0} s in a healthy store";
            if (!_times.TryGetValue(caller.Kind, out List<double>? times)) _times[caller.Kind] = times = [];
            times.Add(taken.TotalMilliseconds);
            await Task.Delay(caller.PauseMilliseconds * TimeSpan.FromMilliseconds(1), time);
        }
    }
}
