using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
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

    /// <summary>Grain states, which the nodes' own clients write: plain, with a changed index, or with a staged event.</summary>
    States,
    IndexedStates,
    StatesWithEvents,
}

/// <param name="Rate">Acknowledged writes per simulated second.</param>
/// <param name="LeastShare">The rate of the slowest client, against the clients' mean.</param>
internal sealed record CapacityFigures(double Rate, TimeSpan P99, double LeastShare, NodeWork EachWrite);

/// <summary>Callers that keep a cluster of <see cref="LimitedNodes"/> busy.</summary>
internal sealed class CapacityRun
{
    private const int Keys = 10_000, GrainsPerCaller = 8, CandidatesPerCaller = 10_000;

    private static readonly byte[] s_value = new byte[100];
    private static readonly NodeName[] s_added = [new("node-4"), new("node-5"), new("node-6")];

    private readonly KeyPattern _pattern;
    private readonly Costs _costs;
    private readonly Random _random;
    private readonly LimitedNodes _nodes;
    private readonly List<TimeSpan> _latencies = [];
    private long[] _writesOfClients = [];
    private long _written;
    private int _removed;

    /// <param name="groups">How many groups the states begin with; null for those of a new store.</param>
    public CapacityRun(int nodes, KeyPattern pattern, ulong seed, Costs costs, int? groups = null)
    {
        (_pattern, _costs, _random) = (pattern, costs, new Random((int)seed));
        byte[][]? splits = groups is { } count ? StateWriters.SplitKeys(pattern, count) : null;
        Cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = seed,
            Nodes = nodes,
            Groups = splits?.Length + 1 ?? StoreNodeOptions.DefaultGroups,
            PerNode = options => options with { SplitKeys = splits },
            Controller = new ControllerOptions(),
            SparesTicks = true,
        });
        _nodes = new LimitedNodes(Cluster, costs);
    }

    public StoreCluster Cluster { get; }

    /// <summary>The mean time from the start of a caller's write to that of its next. With zero, callers never pause.</summary>
    public TimeSpan CallPeriod { get; set; }

    /// <summary>Whether each grain runs on the node that leads its state's group when the callers start.</summary>
    public bool PlacesByState { get; set; }

    public long Failures { get; private set; }

    public KeyValueException? FirstFailure { get; private set; }

    public int BusyGroups => Ask(new ListGroupsRequest()).Groups.Count(group => group.OperationsPerSecond > 10);

    public IReadOnlyList<string> Decisions => Ask(new BalanceStatusRequest()).Balance!.Recent;

    /// <summary>The groups of a store that has grown to this size. They hold between half and all of the size of a split.</summary>
    public static int GroupsOf(long bytes, int nodes) =>
        (int)Math.Ceiling(bytes / (0.75 * new PlacementOptions().OnDisk(bytes, nodes).SplitBytes));

    public void StartCallers(int callers, int clients)
    {
        _writesOfClients = new long[clients];
        // The callers begin once all silos are prepared.
        Action<int>[] starts =
            [.. Enumerable.Range(0, clients).Select(client => _pattern >= KeyPattern.HotGrain ? PrepareSilo(client) : PrepareClient(client))];
        for (int caller = 0; caller < callers; caller++) starts[caller % clients](caller);
    }

    public CapacityFigures Measure(double seconds) => Measure(() => Cluster.RunFor(TimeSpan.FromSeconds(seconds)));

    public CapacityFigures Measure(Action run)
    {
        (TimeSpan began, NodeWork before) = (Cluster.Time.Now, _nodes.Work);
        _latencies.Clear();
        Array.Clear(_writesOfClients);
        run();
        _latencies.Sort();
        return new CapacityFigures(_latencies.Count / (Cluster.Time.Now - began).TotalSeconds,
            _latencies.ElementAtOrDefault((int)(_latencies.Count * 0.99)), _writesOfClients.Min() / _writesOfClients.Average(),
            (_nodes.Work + (before * -1)) * (1.0 / _latencies.Count));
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

    /// <returns>Starts a caller.</returns>
    private Action<int> PrepareClient(int number)
    {
        KvClient client = Cluster.CreateClient();
        return _ => Cluster.Begin(() => CallAsync(number, () => client.PutAsync(NextKey(), s_value)));
    }

    /// <inheritdoc cref="PrepareClient"/>
    private Action<int> PrepareSilo(int number)
    {
        LimitedNode node = _nodes.Of(Cluster.Names[number % Cluster.Names.Count]);
        var silo = new StateWriters(_nodes.CreateClient(node.Name, (ulong)_random.NextInt64()), _pattern,
            new(Cluster.Time, node.Application, _random.NextInt64));
        Cluster.Run(() => node.Application.Start(silo.PrepareAsync));
        return caller =>
        {
            long[] grains = _pattern == KeyPattern.HotGrain ? [7]
                : [.. Enumerable.Range(0, CandidatesPerCaller).Select(i => ((long)caller * CandidatesPerCaller) + i)
                    .Where(grain => !PlacesByState || LeaderOf(grain) == node.Name).Take(GrainsPerCaller)];
            _ = node.Application.Start(() => CallAsync(number, () =>
            {
                node.Spend(_costs.Call);
                return silo.WriteAsync(grains[_random.Next(grains.Length)], _random);
            }));
        };

        NodeName? LeaderOf(long grain) => Cluster.LeaderOf(Cluster.Nodes[node.Name].Ranges.Find(StateWriters.KeyOf(grain)).Group);
    }

    private async Task CallAsync(int client, Func<Task> write)
    {
        while (true)
        {
            TimeSpan began = Cluster.Time.Now;
            try
            {
                await write();
                _writesOfClients[client]++;
                _latencies.Add(Cluster.Time.Now - began);
                if (CallPeriod == TimeSpan.Zero) continue;
                TimeSpan pause = began + (CallPeriod * (0.5 + _random.NextDouble())) - Cluster.Time.Now;
                if (pause > TimeSpan.Zero) await Task.Delay(pause, Cluster.Time);
            }
            catch (KeyValueException failure)
            {
                Failures++;
                FirstFailure ??= failure;
                await Task.Delay(TimeSpan.FromSeconds(1), Cluster.Time);
            }
        }
    }

    private byte[] NextKey()
    {
        long number = _pattern switch
        {
            // The ranks are scattered over the keys.
            KeyPattern.Zipf => (long)Math.Pow(Keys, _random.NextDouble()) * 6181 % Keys,
            KeyPattern.MovingRange => ((int)Cluster.Time.Now.TotalMinutes * Keys / 5) + _random.Next(Keys / 5),
            KeyPattern.Ascending => ++_written,
            _ => _random.Next(Keys),
        };
        return Encoding.UTF8.GetBytes($"users/{number:d8}");
    }
}
