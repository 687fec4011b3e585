using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>Injects the faults of a schedule into a cluster, undoes them in time, and restarts nodes.</summary>
internal sealed partial class FaultInjector
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    private readonly StoreCluster _cluster;
    private readonly SimulationTrace _trace;
    private readonly InvariantChecker _invariants;
    private readonly Administrator _administrator;
    private readonly Workload _workload;
    private readonly ClientProcesses _clients;
    private readonly Action<string> _violated;
    private readonly FaultTimeline _timeline;
    private readonly FaultOutcomes _outcomes;
    private readonly NetworkDamage _network;
    private readonly DiskLoss _loss = new();

    // Nodes that stopped after a disk failure and will be restarted.
    private readonly SortedSet<NodeName> _restarting = [];

    // The number of failed operations on each node's disk when the node was last started.
    private readonly SortedDictionary<NodeName, long> _failedBefore = [];

    private readonly TimeSpan _calmDiskLatency;
    private TimeSpan _lookAt;

    public FaultInjector(StoreCluster cluster, FaultSchedule schedule, SimulationTrace trace,
        InvariantChecker invariants, Workload workload, ClientProcesses clients, Action<string> violated,
        TimeSpan diskLatency)
    {
        _invariants = invariants;
        _workload = workload;
        _administrator = new Administrator(cluster, trace);
        // A database adds a network round trip.
        _calmDiskLatency = diskLatency + (cluster.Databases.Count > 0 ? TimeSpan.FromMilliseconds(1) : TimeSpan.Zero);
        _cluster = cluster;
        foreach (NodeName name in cluster.Names) CalmDisk(name);
        _trace = trace;
        _clients = clients;
        _violated = violated;
        _timeline = new FaultTimeline(cluster, schedule, invariants);
        _outcomes = new FaultOutcomes(cluster, violated);
        _network = new NetworkDamage(cluster, trace);
    }

    /// <summary>How often each kind of fault actually took effect.</summary>
    public IReadOnlyDictionary<FaultKind, int> Counts => _outcomes.Counts;

    /// <summary>The node whose disk is gone, until it is replaced or removed; one at a time.</summary>
    public NodeName? Lost => _loss.Node;

    public FaultKind LostBy => _loss.Cause;

    /// <summary>How far monotonic clocks have jumped ahead, over all nodes.</summary>
    public TimeSpan ClockJumps { get; private set; }

    /// <summary>Whether all faults have happened and ended, and all remaining nodes are up.</summary>
    public bool HasEnded => _timeline.IsEmpty && _outcomes.IsIdle
        && Lost is null && _cluster.AllNames.All(name => _cluster.IsFormed(name) && _cluster.EarlierOf(name) is null);

    /// <summary>Describes why <see cref="HasEnded"/> is still false.</summary>
    public string DescribeOpen()
    {
        IEnumerable<string> down = _cluster.AllNames.Where(name => !_cluster.IsFormed(name)).Select(n => $"{n} is down");
        IEnumerable<string> doubled = _cluster.AllNames.Where(name => _cluster.EarlierOf(name) is not null)
            .Select(name => $"the earlier process of {name} is still running");
        return $"{string.Join(", ", _outcomes.DescribeBegun().Concat(down).Concat(doubled))}; "
            + $"{_outcomes.Repairs} repairs, lost {Lost?.ToString() ?? "none"}";
    }

    /// <summary>Starts the schedule's clock.</summary>
    public void Begin() => _timeline.Start();

    /// <inheritdoc cref="FaultTimeline.Next"/>
    public TimeSpan? Next => _timeline.Next;

    /// <summary>Begins and ends the faults that are due.</summary>
    public void Step()
    {
        // Check the effects of faults first, while the faults that explain them still last.
        RestartFailedNodes();
        StopReplaced();
        WatchPlatform();
        CheckRefusal();
        _timeline.RunDue(Begin);
        CrashAtMoment();
        _outcomes.Collect();
    }

    /// <summary>Undoes everything at once; no further fault begins.</summary>
    public void HealAll()
    {
        _trace.Note("all faults end");
        _moment = null;
        _clients.Trap = null;
        _outcomes.ForgetExpectedFailures();
        _timeline.EndAll();
        foreach (NodeName name in _cluster.AllNames) RestoreNode(name);
        _cluster.Network.Heal();
        _cluster.Network.Faults = new NetworkFaults();
        _cluster.ClientLoss = 0;
        foreach (NodeName name in _cluster.AllNames) StartIfDown(name);
    }

    private void Begin(Fault fault)
    {
        var random = new Random(fault.Seed);
        if (TryBegin(fault, random)) _outcomes.Count(fault.Kind);
    }

    private bool TryBegin(Fault fault, Random random) => fault.Kind switch
    {
        FaultKind.Crash => CrashOne(fault, random, CrashLoss.Nothing),
        FaultKind.PowerLoss => CrashOne(fault, random, CrashLoss.Everything),
        FaultKind.TornWrite => CrashOne(fault, random, CrashLoss.Random),
        FaultKind.PowerLossOfAll => CrashAll(fault, random),
        FaultKind.LostDisk => _cluster.RepairsItself ? ReplaceInTurn(fault, random) : LoseDisk(fault, random),
        FaultKind.Rot => RotDisk(fault, random),
        FaultKind.Pause => Pause(fault, random),
        FaultKind.Isolation => Isolate(fault, random),
        FaultKind.Partition => Partition(fault, random),
        FaultKind.OneWayCut => CutOneWay(fault, random),
        FaultKind.LinkCut => CutLink(fault, random),
        FaultKind.Swizzle => Swizzle(fault, random),
        FaultKind.SlowLink => SlowLink(fault, random),
        FaultKind.Loss or FaultKind.Duplication or FaultKind.LongTail => WorsenNetwork(fault, random),
        FaultKind.SlowDisk => SlowDisk(fault, random),
        FaultKind.HungDisk => HangDisk(fault, random),
        FaultKind.FailedFlush or FaultKind.FailedWrite => FailDisk(fault, random),
        FaultKind.FullDisk => FillDisk(fault, random),
        FaultKind.ClockDrift => Drift(fault, random),
        FaultKind.ClockJump => Jump(fault, random),
        FaultKind.SecondInstance => OpenAgain(fault, random),
        FaultKind.Transfer => Transfer(fault, random),
        FaultKind.ClientDeath => KillClient(fault, random),
        FaultKind.InterruptedCommit => InterruptCommit(fault, random),
        FaultKind.SecondOpening => OpenElsewhere(fault, random),
        FaultKind.LostConnections => LoseConnections(fault, random),
        FaultKind.UnknownCommit => LoseCommitAnswer(fault, random),
        FaultKind.DatabaseDown => TakeDatabaseDown(fault, random),
        FaultKind.OldCopy => SetDiskBack(fault, random),
        FaultKind.Split => Split(fault, random),
        FaultKind.Merge => Merge(fault, random),
        FaultKind.Move => Move(fault, random),
        FaultKind.Lead => Lead(fault, random),
        FaultKind.Join => Join(fault),
        FaultKind.Drain => Drain(fault, random),
        FaultKind.Removal => Remove(fault, random),
        FaultKind.LostNode => LoseNode(fault, random),
        FaultKind.BalanceOff => SwitchBalanceOff(fault),
        FaultKind.Stop => Stop(fault, random),
        FaultKind.Replacement => ReplaceInTurn(fault, random),
        FaultKind.ScaleIn => ScaleIn(fault, random),
        _ => throw new ArgumentOutOfRangeException(nameof(fault), fault.Kind, "an unknown kind of fault"),
    };

    private void Note(Fault fault, string what) =>
        _trace.Note($"fault {fault.Number} {FaultSchedule.NameOf(fault.Kind)}: {what}");

    private void After(Fault fault, Action end) => In(fault.Lasting, end);

    private void In(TimeSpan time, Action end) => _timeline.In(time, end);

    /// <summary>One of the nodes that are up and have a disk, often one that leads a group; null if there is
    /// none.</summary>
    private NodeName? PickUp(Random random)
    {
        if (PickLeader(random) is { } leader) return leader;
        NodeName[] up = [.. _cluster.Nodes.Keys.Where(name => name != Lost)];
        return up.Length == 0 ? null : up[random.Next(up.Length)];
    }

    /// <summary>
    /// Half of the time, picks the leader of a random group, because most bugs show when leaders change. Otherwise
    /// null.
    /// </summary>
    private NodeName? PickLeader(Random random) =>
        random.Next(2) == 0 && AnyGroup(random) is { } group ? _cluster.LeaderOf(group.Group) : null;

    private NodeName Pick(Random random)
    {
        NodeName[] names = [.. _cluster.AllNames];
        return PickLeader(random) ?? names[random.Next(names.Length)];
    }

    /// <summary>Like <see cref="PickUp"/>, but never a node that is leaving or has not joined yet.</summary>
    private NodeName? PickStaying(Random random) =>
        PickUp(random) is { } name && !_leaving.Contains(name) && _cluster.IsFormed(name) ? name : null;

    /// <summary>All nodes in random order, often with a group's leader first.</summary>
    private NodeName[] Shuffled(Random random)
    {
        NodeName[] names = [.. _cluster.AllNames];
        random.Shuffle(names);
        if (PickLeader(random) is { } leader)
        {
            int place = Array.IndexOf(names, leader);
            (names[0], names[place]) = (names[place], names[0]);
        }
        return names;
    }

    private void StartIfDown(NodeName name)
    {
        if (_cluster.IsUp(name) || _cluster.StartFailure.ContainsKey(name)) return;
        if (name == _loss.Dead || _scaledIn.Contains(name) || !_cluster.AllNames.Contains(name)) return;
        _trace.Note($"{name} starts");
        _failedBefore[name] = _cluster.MediumOf(name).FailedOperations;
        _cluster.StartNode(name);
    }

    private static bool HasFailed(Replica replica) => replica.StopReason is not null && replica.Status.Role == "failed";

    /// <summary>Restarts the nodes whose storage or replica stopped after a disk failure.</summary>
    private void RestartFailedNodes()
    {
        if (_cluster.Time.Now < _lookAt) return;
        _lookAt = _cluster.Time.Now + LookInterval;
        foreach ((NodeName name, StoreNode node) in _cluster.Nodes.ToArray())
        {
            string? failure = node.Storage.Failure?.Message ?? node.States.Engine?.Failure?.Message
                ?? node.Replicas.FirstOrDefault(HasFailed)?.StopReason;
            if (failure is null || !_restarting.Add(name)) continue;
            _trace.Note($"{name} stopped: {failure}");
            In(TimeSpan.FromMilliseconds(500), () =>
            {
                _restarting.Remove(name);
                if (!_cluster.Nodes.TryGetValue(name, out StoreNode? present) || present != node) return;
                _cluster.CrashNode(name, CrashLoss.Random);
                StartIfDown(name);
            });
        }
    }

    /// <summary>
    /// A node must refuse to start if its disk is lost, damaged or an old copy. Any other refusal must be explained by
    /// a current fault.
    /// </summary>
    private void CheckRefusal()
    {
        if (Lost is { } lost && _cluster.Nodes.TryGetValue(lost, out StoreNode? node) && node.Replicas.Count > 0)
            _violated($"{lost} takes part although its disk is lost, damaged or an old copy ({FaultSchedule.NameOf(LostBy)})");
        if (_cluster.StartFailure.Count == 0) return;
        foreach ((NodeName name, Exception failure) in _cluster.StartFailure.ToArray())
        {
            if (name == Lost)
            {
                if (!_loss.TryBeginReplacement()) continue;
                _trace.Note($"{name} refuses to start: {failure.Message}");
                _cluster.CrashNode(name);
                _outcomes.Repair(() => ReplaceAsync(name));
                continue;
            }
            if (name == _loss.Replacing) continue;
            if (IsExcused(name, failure))
            {
                _trace.Note($"{name} could not start: {failure.Message}");
                // The node may have started in part.
                _cluster.CrashNode(name);
                _cluster.StartFailure.Remove(name);
                In(TimeSpan.FromMilliseconds(500), () => StartIfDown(name));
                continue;
            }
            _violated($"{name} could not start: {failure}");
        }
    }
}
