using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Runs the real store on one thread in virtual time, under faults drawn from a seed. <see cref="InvariantChecker"/>
/// runs after every step. At the end all faults are healed: the store must converge, all replicas must be equal, and
/// every acknowledged write must be there. The clients' histories must be linearizable and strictly serializable.
/// </summary>
public sealed class Simulation
{
    private const double CallsPerSecond = 180;
    private const double CallsPerSecondBesideApplication = 15;
    private const int CallersPerProcess = 2;

    // Additional callers that only put their own keys.
    private const int Writers = 4;

    private static readonly TimeSpan ConvergenceLimit = TimeSpan.FromSeconds(60);

    private readonly SimulationOptions _options;
    private readonly FaultSchedule _schedule;
    private readonly Random _random;
    private readonly StoreCluster _cluster;
    private readonly SimulationTrace _trace;
    private readonly InvariantChecker _invariants;
    private readonly Workload _workload;
    private readonly FaultInjector _faults;
    private readonly History _history = new();
    private readonly List<string> _violations = [];
    private readonly ClientProcesses _processes;
    private readonly TransactionClients _transactions;
    private readonly BackupClient _backups;
    private readonly RangeClients _ranges;
    private readonly FillClient _fills;
    private readonly ViewClients _views;
    private readonly StateWorld? _world;
    private readonly StateClients? _states;
    private readonly StreamWorld? _streams;
    private readonly ShippingWorld? _shipping;
    private readonly TimeSpan _upgradeEndsAt;
    private int _framesWithOldFormats;
    private SimulatedClient[] _clients = [];
    private string? _picture;

    private Simulation(SimulationOptions options, Action<string>? listener)
    {
        _options = options;
        _schedule = FaultSchedule.Draw(options);
        _random = new Random(unchecked((int)(options.Seed ^ 0x51a7)));
        if (options.Has(Features.Upgrade)) _upgradeEndsAt = options.Duration * (1 + (options.Seed % 4)) / 4;
        var engines = new EngineMix(options);
        FaultPoints faults = options.Bug is { } bug ? new FaultPoints(bug) : default;
        var listed = new ListedBackups();
        _cluster = new StoreCluster(new StoreClusterOptions
        {
            Seed = options.Seed,
            Nodes = options.Nodes,
            Groups = options.Groups,
            RandomOrder = true,
            // Silos let their nodes rest, and the embedded store does not.
            Rests = options.Seed % 2 == 0,
            Faults = faults,
            Limits = options.Has(Features.States) ? new StoreLimits { MaxValueBytes = StateWorld.MaxValueBytes } : new StoreLimits(),
            LogSegmentBytes = 64 << 10,
            Storage = options.StorageUsed,
            Engine = engines.Draw,
            RowCacheBytes = engines.RowCacheBytes,
            Replica = new ReplicaOptions
            {
                SnapshotLogBytes = 4 << 10 << _random.Next(4),
                SnapshotChunkBytes = 1 << 10 << _random.Next(4),
                SilenceAfter = TimeSpan.FromMilliseconds(_random.Next(4) switch { 0 => 0, 1 => 50, 2 => 200, _ => 600 }),
                MostAwakeLeaders = options.Has(Features.ManyGroups) ? 0 : int.MaxValue,
            },
            Client = new KvClientOptions { Timeout = TimeSpan.FromSeconds(1.5) },
            Controller = DrawController(),
            PerNode = node => listed.GiveTo(node) with { LevelLimit = FindLevelLimit },
        });
        _cluster.EngineLatency = () => engines.WaitAsync(_cluster.Time);
        _trace = new SimulationTrace(_cluster.Time, listener);
        _invariants = new InvariantChecker(_cluster, options.Groups, _trace, NoteViolation);
        _cluster.Network.Observed = _trace.NoteFrame;
        _cluster.Network.Sent = (from, _, frame) => NoteSent(from, frame);
        _cluster.Network.SentByEarlier = NoteSentByEarlier;
        _cluster.Network.Faults = new NetworkFaults
        {
            Loss = _random.NextDouble() * 0.02,
            Duplication = _random.NextDouble() * 0.02,
            Delay = (TimeSpan.FromMilliseconds(0.2), TimeSpan.FromMilliseconds(_random.Next(1, 15))),
        };
        _cluster.ClientLoss = _random.NextDouble() * 0.01;
        _cluster.ReadsAnywhere = _random.NextDouble() * 0.5;
        _cluster.ReadsWithWitnesses = 0.5;
        _workload = new Workload(options.Groups, _random.Next(options.Groups), options.Clients + Writers)
        {
            OtherKeys = [.. options.Has(Features.States) ? StateWorld.SplitKeys : [],
                .. options.Has(Features.Streams) ? StreamWorld.SplitKeys(options.Has(Features.States)) : []],
        };
        _processes = new ClientProcesses(_cluster);
        if (options.Has(Features.States))
        {
            _world = new StateWorld(_cluster, _processes, faults, new Random(_random.Next()), NoteViolation);
            _states = new StateClients(_world, new Random(_random.Next()));
        }
        if (options.Has(Features.Streams))
            _streams = new(_cluster, _processes, faults, new Random(_random.Next()), NoteViolation, _world?.Recording) { Trace = _trace };
        _transactions = new TransactionClients(_cluster, _workload);
        _backups = new BackupClient(_cluster, NoteViolation, rows => _states?.CheckImage(rows));
        if (options.Has(Features.Shipping))
            _shipping = new(_cluster, _workload, faults, new Random(_random.Next()), _trace, NoteViolation, rows => _states?.CheckImage(rows));
        _ranges = new RangeClients(_cluster, _workload, NoteViolation);
        _views = new ViewClients(_cluster, _workload, faults, NoteViolation);
        _fills = new FillClient(_cluster, listed, NoteViolation);
        _faults = new FaultInjector(_cluster, _schedule, _trace, _invariants, _workload, _processes, NoteViolation,
            TimeSpan.FromMilliseconds(_random.Next(4)));
    }

    /// <summary>
    /// Chooses random settings for a controller that acts quickly. Some runs replace nodes that are cut off for a few
    /// seconds, and groups split by size.
    /// </summary>
    private ControllerOptions DrawController() => new()
    {
        ReportInterval = TimeSpan.FromMilliseconds(200),
        DecisionInterval = TimeSpan.FromMilliseconds(300),
        KeepFormatsFor = TimeSpan.Zero,
        SelfRepair = _options.Has(Features.Platform)
            ? new SelfRepairOptions { GoneAfterStop = TimeSpan.FromSeconds(3), ForgetAfter = TimeSpan.FromSeconds(15) }
            : null,
        Placement = new PlacementOptions
        {
            SuspectAfter = TimeSpan.FromSeconds(1),
            GoneAfter = TimeSpan.FromSeconds(_random.Next(3, 12)),
            MergeWithin = TimeSpan.FromMilliseconds(300 << _random.Next(4)),
            SplitBytes = 32 << 10 << _random.Next(4),
            ImbalanceBytesTolerated = 16 << 10,
        },
    };

    private int FindLevelLimit() =>
        _cluster.Time.Now < _upgradeEndsAt ? FeatureLevel.Floor : FeatureLevel.Highest.Number;

    /// <param name="listener">Is called for every event as it happens.</param>
    public static SimulationResult Run(SimulationOptions options, Action<string>? listener = null)
    {
        var simulation = new Simulation(options, listener);
        try
        {
            simulation.Run();
        }
#pragma warning disable CA1031 // Every exception is reported as a violation.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            simulation.NoteViolation(failure.ToString());
        }
        return simulation.Report();
    }

    private void Run()
    {
        foreach (NodeName name in _cluster.Names) _cluster.StartNode(name);
        RunUntil(_cluster.AllGroupsHaveLeaders, TimeSpan.FromSeconds(60), "every group has a leader");
        if (_violations.Count > 0) return;
        TimeSpan end = _cluster.Time.Now + _options.Duration;
        _faults.Begin();
        List<Running<bool>> running = StartClients(end);
        if (_options.Has(Features.Backups)) running.Add(_cluster.Begin(() => _backups.RunAsync(end, new Random(_random.Next()))));
        if (_options.Has(Features.RangeDeletes)) running.AddRange(_ranges.Start(end, _states is not null, new Random(_random.Next())));
        bool fills = _options.Has(Features.Fills), views = _options.Has(Features.Views);
        if (views) running.AddRange(_views.Start(end, new Random(_random.Next())));
        if (fills) running.Add(_cluster.Begin(() => _fills.RunAsync(end, new Random(_random.Next()))));
        running.AddRange([.. _states?.Start(end) ?? [], .. _streams?.Start(end) ?? [],
            .. _shipping?.Start(end, maySeal: !_options.HasApplication && !fills && !views) ?? []]);
        for (; _cluster.Time.Now < end && _violations.Count == 0; _shipping?.Step()) Step(end);
        _shipping?.HealAll();
        _faults.HealAll();
        RunUntil(() => running.All(client => client.HasEnded) || running.Exists(client => client.Failure is not null),
            TimeSpan.FromSeconds(60), () => $"all clients ended ({DescribeRunning()}){(_shipping is null ? "" : $"; {_shipping.DescribeOpen()}")}");
        foreach (Running<bool> client in running.Concat(_processes.Deaths).Where(client => client.Failure is not null))
            NoteViolation($"a client failed: {client.Failure}");
        if (_violations.Count == 0) CheckEnd();
        if (_violations.Count == 0) CheckHistory();

        string DescribeRunning() => $"still running, of {running.Count}: "
            + string.Join(", ", running.Index().Where(client => !client.Item.HasEnded).Select(client => client.Index + 1));
    }

    private void Step(TimeSpan end) => Step(_cluster, _invariants, _faults, end);

    /// <summary>Runs only the next due event and checks the invariants. A replica may acknowledge an entry and leave
    /// its node within a millisecond, and the checker must see its disk in between.</summary>
    internal static void Step(StoreCluster cluster, InvariantChecker invariants, FaultInjector faults, TimeSpan end)
    {
        cluster.Time.AdvanceToNext(faults.Next < end ? faults.Next.Value : end);
        // Check first, because a fault may remove a replica.
        invariants.Check();
        faults.Step();
    }

    private void RunUntil(Func<bool> condition, TimeSpan limit, string what) => RunUntil(condition, limit, () => what);

    private void RunUntil(Func<bool> condition, TimeSpan limit, Func<string> what)
    {
        TimeSpan end = _cluster.Time.Now + limit;
        while (!condition() && _violations.Count == 0)
        {
            if (_cluster.Time.Now >= end)
            {
                NoteViolation($"after {limit.TotalSeconds:F0} simulated seconds it still does not hold that {what()}");
                return;
            }
            Step(end);
        }
    }

    private void NoteSent(NodeName from, ReadOnlyMemory<byte> frame)
    {
        if (_cluster.Time.Now < _upgradeEndsAt) _framesWithOldFormats++;
        ReadMessages(frame, (address, message) =>
        {
            _invariants.NoteSent(from, address, message);
            _faults.NoteSent(from, message);
        });
    }

    private void NoteSentByEarlier(NodeName from, ReadOnlyMemory<byte> frame) => ReadMessages(frame,
        (address, message) => _invariants.NoteSentByEarlier(from, address, message));

    internal static void ReadMessages(ReadOnlyMemory<byte> frame, Action<MessageAddress, RaftMessage> read)
    {
        if (FrameReader.TryOpen(frame.Span, out _, out FrameReader reader) != FrameStatus.Ok) return;
        while (reader.TryReadNext(out MessageAddress address, out RaftMessage? message, out _))
            if (message is not null) read(address, message);
    }

    private List<Running<bool>> StartClients(TimeSpan end)
    {
        // A cut treats quiet groups differently, so most runs with shipping have few calls.
        var pacer = new Pacer(_cluster.Time, _options.HasApplication ? CallsPerSecondBesideApplication
            : _options.Has(Features.Shipping) ? CallsPerSecond / (1 << _random.Next(6)) : CallsPerSecond, new Random(_random.Next()));
        int callers = _options.Clients + Writers;
        ClientProcess[] processes = [.. Enumerable.Range(0, (callers + CallersPerProcess - 1) / CallersPerProcess)
            .Select(_ => _processes.Start())];
        _clients = [.. Enumerable.Range(0, callers).Select(i => new SimulatedClient(i,
            processes[i / CallersPerProcess], _workload, _history, _cluster.Time, new Random(_random.Next()), _trace)
            { UsesLeases = _schedule.AllowsLeases, PutsOnlyOwnKeys = i >= _options.Clients })];
        return
        [
            .. _clients.Select(client => _cluster.Begin(() => client.RunAsync(() => _cluster.Time.Now >= end, pacer))),
            .. _transactions.Start(_processes, pacer, end, new Random(_random.Next())),
        ];
    }

    private void CheckEnd()
    {
        RunUntil(() => _faults.HasEnded, ConvergenceLimit, () => $"all faults and repairs have ended "
            + $"({_faults.DescribeOpen()}; {Rest.WhatIsMissing(_cluster, _invariants)})");
        RunUntilRest();
        // The standby has been compared instead.
        if (_shipping is not { IsSealed: true }) ReadLast();
        RunUntilRest();
        foreach (GroupDescriptor group in _invariants.Groups)
            if (_violations.Count == 0) CompareReplicas(group);

        // The image of an interrupted backup stays for its whole lifetime.
        RunUntil(() => _cluster.FindOpenViews() is null, ImageSummary.Lifetime + ConvergenceLimit,
            () => $"every view of rows is disposed ({_cluster.FindOpenViews()})");
    }

    private void ReadLast()
    {
        _trace.Note("the last reads begin");
        IEnumerable<Func<Task>> lastReads =
            _clients.Select(Func<Task> (client) => () => client.ReadAllAsync(NoteViolation));
        if (_states is not null) lastReads = lastReads.Append(_states.CheckEndAsync);
        // The readers must deliver the states' last changes too.
        if (_streams is not null) lastReads = lastReads.Append(_streams.CheckEndAsync);
        if (_states is not null) lastReads = lastReads.Append(_states.CheckFeedAsync);
        foreach (Func<Task> read in lastReads.Append(_ranges.CheckEndAsync).Append(_fills.CheckEndAsync).Append(
            _views.CheckEndAsync))
        {
            if (_violations.Count > 0) return;
            Running<bool> reading = _cluster.Begin(read);
            RunUntil(() => reading.HasEnded, ConvergenceLimit, "the last reads ended");
            if (reading.Failure is { } failure) NoteViolation($"the last reads failed: {failure}");
        }
        CheckTransactions();
    }

    private void RunUntilRest() => RunUntil(() => Rest.WhatIsMissing(_cluster, _invariants) is null, ConvergenceLimit,
        () => $"the cluster is at rest ({Rest.WhatIsMissing(_cluster, _invariants)})");

    private void CheckTransactions()
    {
        Running<string?> check = _cluster.Begin(() => _transactions.FindAnomalyAsync(new DeadlineChecker
        {
            Drift = FaultInjector.MostDrift,
            Jumps = _faults.ClockJumps,
            LostTime = _invariants.Outages.LostTime,
        }));
        RunUntil(() => check.HasEnded, 2 * ConvergenceLimit, "the transactions were checked");
        if (check.HasEnded && check.Result is { } anomaly) NoteViolation(anomaly);
    }

    private void CompareReplicas(GroupDescriptor descriptor)
    {
        GroupId group = descriptor.Group;
        Replica[] replicas = [.. descriptor.Replicas.Select(replica => _cluster.Nodes[replica.Node].Find(group)!)];
        // Entries are still applied while digests are taken. Only digests of the same index can be compared.
        for (int attempt = 0; attempt < 20 && _violations.Count == 0; attempt++)
        {
            RunUntil(() => replicas.Select(replica => replica.Status.Applied).Distinct().Count() == 1,
                ConvergenceLimit, $"all replicas of {group} applied the same index");
            Running<StateDigest?>[] digests = [.. replicas.Select(replica => _cluster.Begin(replica.DigestAsync))];
            RunUntil(() => digests.All(digest => digest.HasEnded), ConvergenceLimit, $"{group} was compared");
            StateDigest?[] found = [.. digests.Select(digest => digest.Result)];
            if (found.Select(digest => digest?.LastApplied).Distinct().Count() > 1) continue;
            if (found.Distinct().Count() > 1) NoteViolation($"replicas of {group} differ: {string.Join(", ", found)}");
            return;
        }
        NoteViolation($"the replicas of {group} were at different applied indexes in every comparison");
    }

    private void CheckHistory()
    {
        IReadOnlyList<HistoryEntry> entries = ScansOverGroups.Divide(
            _history.Entries(), _invariants.Boundaries, _workload.SharedKeys, NoteViolation);
        if (_violations.Count > 0) return;
        LinearizabilityResult result = LinearizabilityChecker.Check(entries);
        if (result.IsLinearizable) return;
        NoteViolation(result.Explain()!);
        _picture = ViolationPicture.Draw(entries, result);
    }

    private void NoteViolation(string what)
    {
        if (_violations.Count >= 10) return;
        _violations.Add(what);
        _trace.Note($"VIOLATION: {what}");
    }

    private Dictionary<string, int> WorkOf(Features feature, params (string, int)[] counts) =>
        _options.Has(feature) ? counts.ToDictionary() : [];

    private SimulationResult Report() => new()
    {
        Options = _options,
        Schedule = _schedule,
        TraceHash = _trace.Hash,
        Simulated = _cluster.Time.Now,
        Commits = _invariants.Commits,
        Elections = _invariants.Elections,
        Silences = _invariants.Silences,
        Splits = _invariants.Splits,
        Merges = _invariants.Merges,
        Moves = _invariants.Moves,
        Faults = _faults.Counts,
        Situations = _invariants.Situations.Counts,
        TransactionWork = new Dictionary<string, int>([.. _transactions.CountWork(), .. _world?.Work ?? [], .. _streams?.Work ?? [],
            .. _shipping?.Work ?? [],
            .. WorkOf(Features.Backups, ("backups", _backups.Backups), ("backups-of-changes", _backups.Extensions), ("comparisons", _backups.Comparisons)),
            .. WorkOf(Features.RangeDeletes, ("range deletes", _ranges.Deletes), ("counts", _ranges.Counts)),
            .. WorkOf(Features.Views, ("view loads", _views.Loads), ("view barriers", _views.Barriers),
                ("view changes", _views.Changes)),
            .. WorkOf(Features.Upgrade, ("frames with the old formats", _framesWithOldFormats)),
            .. WorkOf(Features.Fills, ("restores", _fills.Restores))]),
        FramesDelivered = _cluster.Network.Delivered,
        FramesDropped = _cluster.Network.Dropped,
        WritesAcknowledged = _clients.Sum(client => client.WritesAcknowledged),
        InHistory = _history.Entries().Count(entry => entry.Outcome != OperationOutcome.Refused),
        OutcomesUnknown = _clients.Sum(client => client.OutcomesUnknown),
        Reads = _clients.Sum(client => client.Reads),
        Violations = _violations,
        LastEvents = _trace.Last,
        Picture = _picture,
    };
}
