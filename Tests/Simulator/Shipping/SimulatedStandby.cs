using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>A second cluster with other groups, in the same virtual time. Its nodes lose power, and two rivals follow the log.</summary>
internal sealed class SimulatedStandby
{
    private readonly StoreCluster _cluster;
    private readonly Random _random;
    private readonly FaultPoints _faults;
    private readonly BackupProcess[] _followers;

    public SimulatedStandby(StoreCluster first, Destination destination, FaultPoints faults, Random random, SimulationTrace trace)
    {
        (_random, _faults) = (random, faults);
        _cluster = new StoreCluster(new StoreClusterOptions
        {
            Seed = (ulong)random.Next(),
            Groups = random.Next(1, 4),
            Beside = first,
            Engine = StoreClusterOptions.InMemory,
            Client = new KvClientOptions { Timeout = TimeSpan.FromSeconds(1.5) },
            Controller = new ControllerOptions
            {
                ReportInterval = TimeSpan.FromMilliseconds(200),
                DecisionInterval = TimeSpan.FromMilliseconds(300),
                Placement = new PlacementOptions { SplitBytes = 16 << 10 << random.Next(4) },
            },
        });
        _followers = [.. Enumerable.Range(0, 2).Select(number =>
            new BackupProcess(_cluster, destination, new Random(random.Next()), what => trace.Note($"follower {number}: {what}")))];
    }

    /// <param name="after">When it begins to follow.</param>
    public async Task RunAsync(TimeSpan after)
    {
        Heal();
        await _cluster.Time.AfterAsync(after);
        await using KvClient client = _cluster.CreateClient();
        await RepeatAsync(() => StandbyControl.EnlistAsync(
            client, new(hasSource: true, () => Task.FromResult<SiloStance[]>([])), default));
        _cluster.ClientLoss = _random.NextDouble() * 0.02;
        // The rival comes rarely, as if it had wrongly been given the turn.
        await Tasks.AwaitAllAsync([.. _followers.Select((process, number) => process.RunAsync(TimeSpan.FromMilliseconds(50 + (2500 * number)), own =>
        {
            var follower = new LogFollower(own, process.Place, () => null, new StartRestore(own, own.Time), process, _faults);
            return (follower, follower.StepAsync);
        }))]);
    }

    /// <summary>Must be called between two steps of the scheduler.</summary>
    public void InjectFault()
    {
        NodeName node = _cluster.Names[_random.Next(_cluster.Names.Count)];
        if (_random.Next(2) == 0) _followers[0].Kill();
        else if (_cluster.IsFormed(node) && _cluster.Names.All(_cluster.IsFormed)) _cluster.CrashNode(node);
        else foreach (NodeName name in _cluster.Names) _cluster.StartNode(name);
    }

    public void Heal()
    {
        _cluster.ClientLoss = 0;
        foreach (NodeName name in _cluster.Names) _cluster.StartNode(name);
    }

    /// <summary>Asks for the promotion until it succeeds.</summary>
    /// <returns>The record, all rows, and the version of the first write.</returns>
    public async Task<(StandbyRecord Record, BackupRow[] Rows, long Version)> PromoteAsync()
    {
        await using KvClient client = _cluster.CreateClient();
        var control = new StandbyControl(client, _cluster.Time, _faults);
        await RepeatAsync(() => control.PromoteAsync(LogFile.NewId(0, (ulong)_random.NextInt64()), default));
        // The late writes of a stalled follower have arrived by then.
        await _cluster.Time.AfterAsync(TimeSpan.FromSeconds(3));
        foreach (BackupProcess follower in _followers) follower.Ends = true;
        byte[] key = [0xfe, .. "promoted"u8];
        BackupRow[] rows = await RepeatAsync(async () =>
        {
            await client.PutAsync(key, key.AsMemory());
            await using ClusterImage image = await ClusterImage.TakeAsync(client);
            return await SegmentShipper.Filter(image.ReadAsync()).ToArrayAsync();
        });
        BackupRow written = rows.Single(row => row.Key.Span.SequenceEqual(key));
        return ((await RepeatAsync(() => BackupRecords.Standby.ReadAsync(client, default))).Record!, [.. rows.Except([written])], written.Version);
    }

    /// <summary>Repeats a call, as a person would, until neither a fault nor a refusal stops it.</summary>
    public async Task<T> RepeatAsync<T>(Func<Task<T>> call)
    {
        for (; ; await _cluster.Time.AfterAsync(TimeSpan.FromMilliseconds(_random.Next(300))))
        {
            try
            {
                return await call();
            }
            catch (Exception failure) when (failure is UnavailableException or OutcomeUnknownException or UpgradeNeededException
                or BackupException { Code: "Refused" })
            {
                LastFailure = failure.Message;
            }
        }
    }

    public string? LastFailure { get; private set; }
}
