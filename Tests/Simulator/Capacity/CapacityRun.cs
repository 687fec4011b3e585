using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>Which keys the callers of a <see cref="CapacityRun"/> write.</summary>
internal enum KeyPattern
{
    Random,
    Zipf,

    /// <summary>Random ones of a fifth of the keys, which is another fifth every minute.</summary>
    MovingRange,
    Ascending,
    HotGrain,

    /// <summary>The rows that grain states' commits use: a guard, the state, and maybe an entry or an event.</summary>
    States,
    IndexedStates,
    StatesWithEvents,
}

/// <param name="Rate">Acknowledged writes per simulated second.</param>
internal sealed record CapacityFigures(double Rate, TimeSpan P99);

/// <summary>Callers that keep a cluster of <see cref="LimitedNodes"/> busy.</summary>
internal sealed class CapacityRun
{
    private const int Keys = 10_000;
    private const double Slowdown = 50;

    private static readonly byte[] s_value = new byte[100];
    private static readonly NodeName[] s_added = [new("node-4"), new("node-5"), new("node-6")];

    private readonly KeyPattern _pattern;
    private readonly Random _random;
    private readonly List<TimeSpan> _latencies = [];
    private long _written;
    private int _removed;

    public CapacityRun(int nodes, KeyPattern pattern, ulong seed)
    {
        (_pattern, _random) = (pattern, new Random((int)seed));
        var usual = new ReplicaOptions();
        Cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = seed,
            Nodes = nodes,
            Groups = StoreNodeOptions.DefaultGroups,
            Controller = new ControllerOptions(),
            // Batches, logs and windows of the usual sizes would take these slow nodes longer than the timeouts allow.
            Client = new KvClientOptions { MaxBatchOperations = 256 },
            Replica = new ReplicaOptions
            {
                SnapshotLogBytes = (long)(usual.SnapshotLogBytes / Slowdown),
                MaxInFlightBytes = (int)(usual.MaxInFlightBytes / Slowdown),
            },
        });
        new LimitedNodes(Cluster, Slowdown).Attach();
    }

    public StoreCluster Cluster { get; }

    /// <summary>The mean time from the start of a caller's write to that of its next. With zero, callers never pause.</summary>
    public TimeSpan CallPeriod { get; set; }

    public long Failures { get; private set; }

    public int BusyGroups => Ask(new ListGroupsRequest()).Groups.Count(group => group.OperationsPerSecond > 10);

    public IReadOnlyList<string> Decisions => Ask(new BalanceStatusRequest()).Balance!.Recent;

    public void StartCallers(int callers, int clients)
    {
        KvClient[] all = [.. Enumerable.Range(0, clients).Select(_ => Cluster.CreateClient())];
        foreach (int caller in Enumerable.Range(0, callers))
            Cluster.Begin(() => CallAsync(all[caller % clients]));
    }

    public CapacityFigures Measure(double seconds) => Measure(() => Cluster.RunFor(TimeSpan.FromSeconds(seconds)));

    public CapacityFigures Measure(Action run)
    {
        TimeSpan began = Cluster.Time.Now;
        _latencies.Clear();
        run();
        _latencies.Sort();
        return new CapacityFigures(_latencies.Count / (Cluster.Time.Now - began).TotalSeconds,
            _latencies.ElementAtOrDefault((int)(_latencies.Count * 0.99)));
    }

    /// <summary>Measures three nodes, their growth to six, and the six.</summary>
    public (CapacityFigures Three, CapacityFigures Growing, CapacityFigures Six) Grow()
    {
        Measure(5);
        CapacityFigures three = Measure(10);
        foreach (NodeName node in s_added) Cluster.StartJoiningNode(node);
        return (three, Measure(20), Measure(10));
    }

    /// <summary>Removes the added nodes one by one, and asks the controller every second whether that has ended.</summary>
    public bool TryShrink(int seconds)
    {
        for (int passed = 0; passed < seconds && _removed < s_added.Length; passed++)
        {
            if (Ask(new RemoveNodeRequest(s_added[_removed])).Status == AdministrationStatus.Done) _removed++;
            Cluster.RunFor(TimeSpan.FromSeconds(1));
        }
        return _removed == s_added.Length;
    }

    private AdministrationAnswer Ask(AdministrationRequest request) =>
        Cluster.Run(() => Cluster.CreateAdministrator(TimeSpan.FromSeconds(30)).AskAsync(request));

    private async Task CallAsync(KvClient client)
    {
        while (true)
        {
            TimeSpan began = Cluster.Time.Now;
            try
            {
                await WriteAsync(client);
                _latencies.Add(Cluster.Time.Now - began);
                if (CallPeriod == TimeSpan.Zero) continue;
                TimeSpan pause = began + (CallPeriod * (0.5 + _random.NextDouble())) - Cluster.Time.Now;
                if (pause > TimeSpan.Zero) await Task.Delay(pause, Cluster.Time);
            }
            catch (KeyValueException)
            {
                Failures++;
                await Task.Delay(TimeSpan.FromSeconds(1), Cluster.Time);
            }
        }
    }

    private Task WriteAsync(KvClient client)
    {
        long number = _pattern switch
        {
            // The ranks are scattered over the keys.
            KeyPattern.Zipf => (long)Math.Pow(Keys, _random.NextDouble()) * 6181 % Keys,
            KeyPattern.MovingRange => ((int)Cluster.Time.Now.TotalMinutes * Keys / 5) + _random.Next(Keys / 5),
            KeyPattern.Ascending => ++_written,
            KeyPattern.HotGrain => 7,
            _ => _random.Next(Keys),
        };
        if (_pattern < KeyPattern.HotGrain)
            return client.PutAsync(Encoding.UTF8.GetBytes($"users/{number:d8}"), s_value);
        string guard = $"~orleans/grains/shop/Default/cart/state/{number % 4096:x3}";
        StoreTransaction commit =
            client.Transaction().RequireAbsent(guard).Put(Encoding.UTF8.GetBytes($"{guard}/{number}"), s_value);
        if (_pattern == KeyPattern.IndexedStates) commit.Put($"~orleans/index/total/{_random.Next(4)}/{number}", "");
        if (_pattern == KeyPattern.StatesWithEvents)
            commit.Put($"~orleans/streams/{number % 8}/{++_written:x16}", "event");
        return commit.CommitAsync();
    }
}
