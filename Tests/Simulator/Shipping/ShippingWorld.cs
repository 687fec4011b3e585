using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Three rivals ship a continuous backup to a destination that fails and loses files, and a standby follows it. Every run
/// ends with a promotion. Every position of the log, and the standby, must equal their cuts.
/// </summary>
internal sealed class ShippingWorld
{
    /// <summary>The counts that a number of runs must all show.</summary>
    public static readonly string[] AllWork =
        ["restored cuts", "quiet groups", "removed files", "damaged files", "refused reads", .. Enum.GetNames<Ending>()];

    private readonly StoreCluster _cluster;
    private readonly Random _random;
    private readonly Action<string> _violation;
    private readonly LogSettings _settings;
    private readonly Destination _destination = new();
    private readonly CausalChain _chain;
    private readonly ShippedCuts _cuts;
    private readonly BackupProcess[] _shippers;
    private readonly ContinuousBackup?[] _backups = new ContinuousBackup?[3];
    private readonly SimulatedStandby _standby;
    private readonly Dictionary<string, int> _work = AllWork.ToDictionary(name => name, _ => 0);
    private readonly List<LogFile> _lost = [];
    private readonly int _longestCalm;
    private TimeSpan? _faultAt;
    private string _awaited = "the end";

    /// <param name="check">Gets the rows of every restore.</param>
    public ShippingWorld(StoreCluster cluster, Workload workload, FaultPoints faults, Random random, SimulationTrace trace,
        Action<string> violation, Action<BackupRow[]> check)
    {
        (_cluster, _random, _violation, _longestCalm) = (cluster, random, violation, 1000 << random.Next(3));
        _settings = new LogSettings(TimeSpan.FromMilliseconds(100 << random.Next(3)), TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(4))
        {
            Merged = (2, 4),
            KeeperPause = TimeSpan.FromMilliseconds(random.Next(100, 1000)),
            IdlePeriod = TimeSpan.FromSeconds(1),
            LeastChangeBytes = 2000,
            TakeOverAfter = TimeSpan.FromMilliseconds(200 << random.Next(3)),
            Faults = faults,
        };
        _chain = new CausalChain(cluster, workload, new Random(random.Next()));
        _cuts = new ShippedCuts(_chain, violation, check);
        _shippers = [.. Enumerable.Range(0, _backups.Length).Select(number =>
            new BackupProcess(cluster, _destination, new Random(random.Next()), what => trace.Note($"shipper {number}: {what}")))];
        _standby = new SimulatedStandby(cluster, _destination, faults, new Random(random.Next()), trace);
    }

    private enum Ending
    {
        /// <summary>The faults end, shipping catches up, and then the standby is promoted.</summary>
        CaughtUp,

        /// <summary>The first cluster is demoted during the faults.</summary>
        PlannedSwitch,

        /// <summary>The standby is promoted during the faults, while the first cluster ships.</summary>
        Failover,
    }

    public IEnumerable<KeyValuePair<string, int>> Work => _work;

    /// <summary>Whether the first cluster refuses reads and writes in the end.</summary>
    public bool IsSealed => _work[nameof(Ending.CaughtUp)] == 0;

    public string DescribeOpen() => $"shipping waits for {_awaited} ({_standby.LastFailure}; {Writer?.Record?.Failure}; {Writer?.Record?.Log})";

    private ContinuousBackup? Writer => _backups.MaxBy(backup => backup?.Record?.Attempted);

    /// <param name="maySeal">Whether the other clients can end in a store that refuses writes.</param>
    public IReadOnlyList<Running<bool>> Start(TimeSpan end, bool maySeal)
    {
        _faultAt = _cluster.Time.Now;
        Running<bool> chain = _cluster.Begin(() => _chain.RunAsync(() => _cluster.Time.Now >= end));
        return
        [
            chain, _cluster.Begin(() => _standby.RunAsync((end - _cluster.Time.Now) * _random.NextDouble() / 2)),
            .. _shippers.Select((_, number) => _cluster.Begin(() => ShipAsync(number))),
            _cluster.Begin(() => SwitchAsync(maySeal ? (Ending)_random.Next(3) : Ending.CaughtUp, end, chain)),
        ];
    }

    /// <summary>Injects a fault if one is due. Must be called between two steps of the scheduler.</summary>
    public void Step()
    {
        if (!(_cluster.Time.Now >= _faultAt)) return;
        _faultAt = _cluster.Time.Now + TimeSpan.FromMilliseconds(_random.Next(_longestCalm));
        BackupProcess writer = _shippers[Math.Max(0, Array.IndexOf(_backups, Writer))];
        switch (_random.Next(12))
        {
            case < 2: writer.Kill(); break;
            case 2 when !_shippers.Any(shipper => shipper.Place.IsCutOff): writer.Place.IsCutOff = true; break;
            case 3: _destination.DownUntil = _cluster.Time.Now + TimeSpan.FromMilliseconds(_random.Next(1500)); break;
            case 4 when Writer?.Retirement is null: LoseSegment(); break;
            default: _standby.InjectFault(); break;
        }
    }

    /// <summary>Ends the faults. A silo that is cut off from the destination stays so.</summary>
    public void HealAll()
    {
        (_faultAt, _destination.HasFaults) = (null, false);
        _standby.Heal();
    }

    private Task ShipAsync(int number) => _shippers[number].RunAsync(_settings.Every, client =>
    {
        BackupProcess process = _shippers[number];
        ContinuousBackup backup = _backups[number] = new(client, process.Place, () => null, _settings, $"silo-{number}", process);
        return (backup, token =>
        {
            int acknowledged = _chain.Acknowledged;
            process.Shipped = (head, cut) => _cuts.NoteAsync(head, cut, acknowledged, readsRows: _random.Next(2) == 0);
            return backup.StepAsync(token);
        });
    });

    /// <summary>The last segments stay, because nothing could tell that they had ever been there.</summary>
    private void LoseSegment()
    {
        string[] segments = [.. _destination.Files.Keys.Where(name => name.Contains("/seconds/", StringComparison.Ordinal))];
        if (segments is not [.., var lost, _, _]) return;
        _destination.Files.Remove(lost);
        _lost.Add(LogFile.Of(new PlacedFile(lost, _destination.Archive[lost].Length))!);
        _work["damaged files"]++;
    }

    /// <summary>Leaves out what a slow shipper has put in place of a lost segment, because no later one builds on that.</summary>
    /// <remarks>So these runs do not show that the product finds strays. <c>BucketTests</c> does.</remarks>
    private async Task<SegmentLog> OpenWithoutStraysAsync(SortedDictionary<string, byte[]> files)
    {
        (SegmentLog log, SegmentLog archive) = ((await ShippedCuts.OpenAsync(files))!, (await ShippedCuts.OpenAsync(_destination.Archive))!);
        foreach (LogFile lost in _lost)
        {
            Guid original = (await archive.OpenAsync(lost, default)).Head.Id;
            foreach (LogFile file in log.Index.Where(file => file.To == lost.To && log.Index.IsUsable(file)))
                if ((await log.OpenAsync(file, default)).Head.Id != original) log.Index.Exclude(file);
        }
        return log;
    }

    private async Task SwitchAsync(Ending ending, TimeSpan end, Running<bool> chain)
    {
        TimeSpan rest = end - _cluster.Time.Now;
        await _cluster.Time.AfterAsync(ending == Ending.CaughtUp ? rest
            : ending == Ending.Failover && _random.Next(2) == 0 ? TimeSpan.Zero : rest * (1 + _random.NextDouble()) / 2);
        await using KvClient client = _cluster.CreateClient();
        _awaited = "the demotion";
        if (ending == Ending.PlannedSwitch) await _standby.RepeatAsync(() => new StandbyControl(client, _cluster.Time).DemoteAsync(default));
        if (ending == Ending.CaughtUp) await CatchUpAsync(chain);
        _awaited = "the promotion";
        (StandbyRecord record, BackupRow[] rows, long version) = await _standby.PromoteAsync();
        await WaitAsync("the retirement", async () => ending == Ending.CaughtUp || await IsRetiredAsync(client));
        if (ending != Ending.CaughtUp) await RequireNoReadAsync(client);
        foreach (BackupProcess shipper in _shippers) shipper.Ends = true;
        await WaitAsync("the chain", () => Task.FromResult(chain.HasEnded));

        _awaited = "nothing";
        SegmentLog archive = await OpenWithoutStraysAsync(_destination.Archive);
        BackupRow[] restored = await _cuts.RestoreAsync(archive, LogFile.PositionIn(record.Cut!.Value)!.Value);
        _cuts.CompareStandby(rows, restored);
        if (ending != Ending.Failover && !(_chain.FindSteps(rows) >= _chain.Acknowledged)) _violation("the standby lacks acknowledged writes");
        if (restored.Any(row => row.Version >= version)) _violation($"the promoted standby repeats the version {version}");
        await _cuts.CheckAsync(archive);
        await _cuts.CheckAsync(await OpenWithoutStraysAsync(_destination.Files));
        (_work[ending.ToString()], _work["restored cuts"], _work["quiet groups"]) = (1, _cuts.Restores, _cuts.QuietGroups);
        _work["removed files"] = _destination.Archive.Count - _destination.Files.Count - _work["damaged files"];
    }

    /// <summary>Waits until the last write can be restored, and then stops all shipping.</summary>
    private async Task CatchUpAsync(Running<bool> chain)
    {
        await WaitAsync("a log that has the last write", async () => chain.HasEnded
            && await ShippedCuts.OpenAsync(_destination.Files) is { } log && log.Index.FindRestorable() is [.., var last]
            && _chain.FindSteps(await _cuts.RestoreAsync(log, last)) >= _chain.Acknowledged && last == log.Index.Tip);
        foreach (BackupProcess shipper in _shippers) shipper.Ends = true;
        await _cluster.Time.AfterAsync(TimeSpan.FromSeconds(5));
    }

    private async Task<bool> IsRetiredAsync(KvClient client)
    {
        await using ClusterCut cut = await _standby.RepeatAsync(() => new ClusterCutter(client, []).CutAsync(marksAll: true, default));
        return cut.IsSealed && _backups.All(backup => backup?.Retirement is { IsReplaced: true });
    }

    private async Task RequireNoReadAsync(KvClient client)
    {
        try
        {
            await client.GetAsync(new[] { (byte)_random.Next(256) });
            _violation("the retired cluster has served a read");
        }
        catch (UnavailableException)
        {
            _work["refused reads"]++;
        }
    }

    private async Task WaitAsync(string what, Func<Task<bool>> holds)
    {
        for (_awaited = what; !await holds();) await _cluster.Time.AfterAsync(TimeSpan.FromSeconds(1));
    }
}
