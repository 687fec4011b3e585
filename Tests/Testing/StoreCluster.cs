using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Testing;

/// <summary>How to set up a <see cref="StoreCluster"/>.</summary>
internal sealed record StoreClusterOptions
{
    public ulong Seed { get; init; } = 1;

    public int Nodes { get; init; } = 3;

    public int Groups { get; init; } = 1;

    public ReplicaOptions Replica { get; init; } = new();

    /// <summary>The controller's settings. If null, there is no controller, so only the test moves anything.</summary>
    public ControllerOptions? Controller { get; init; }

    /// <summary>The nodes that do not form the cluster, but join it when they are started.</summary>
    public IReadOnlyList<NodeName> Joining { get; init; } = [];

    public StoreLimits Limits { get; init; } = new();

    public KvClientOptions Client { get; init; } = new();

    public int LogSegmentBytes { get; init; } = 1 << 20;

    public SimulatedStorage Storage { get; init; }

    /// <summary>
    /// Names a node's engine each time that it starts; null to keep the one it has. The default is memory, or the disk
    /// if the environment has <c>TEST_ENGINE=Disk</c>.
    /// </summary>
    public Func<NodeName, StoreEngine?> Engine { get; init; } =
        static _ => Environment.GetEnvironmentVariable("TEST_ENGINE") == "Disk" ? StoreEngine.Disk : null;

    /// <summary>An <see cref="Engine"/> for tests of what only rows in memory do.</summary>
    public static StoreEngine? InMemory(NodeName node) => StoreEngine.Memory;

    /// <summary>The size of each node's cache of rows on disk; null to follow the memory limit.</summary>
    public long? RowCacheBytes { get; init; }

    /// <summary>Another cluster, whose scheduler and time this one shares; null for none.</summary>
    public StoreCluster? Beside { get; init; }

    /// <summary>Runs tasks in an order drawn from the seed instead of oldest first.</summary>
    public bool RandomOrder { get; init; }

    /// <summary>Whether each replica has a timer that skips the ticks which it does not need, as on silos.</summary>
    public bool SparesTicks { get; init; }

    /// <summary>Whether a node gets no ticks while it rests, as on silos.</summary>
    public bool Rests { get; init; }

    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>A deliberate bug for every node. Default none.</summary>
    internal FaultPoints Faults { get; init; }

    /// <summary>Wraps each node's storage; null for no wrapper.</summary>
    public Func<NodeName, INodeStorage, INodeStorage>? WrapStorage { get; init; }

    /// <summary>Wraps the network of a node, to change the frames that it sends.</summary>
    public Func<NodeName, INetwork, INetwork>? WrapNetwork { get; init; }

    /// <summary>Changes the options of single nodes, to set them up differently from the others.</summary>
    public Func<StoreNodeOptions, StoreNodeOptions>? PerNode { get; init; }
}

/// <summary>
/// The real store on one thread: simulated disks or databases, a simulated network, virtual time and one scheduler. It
/// makes progress only inside its Run methods. The same seed and calls give the same history.
/// </summary>
internal sealed partial class StoreCluster : IStoreConnection
{
    private static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromMilliseconds(500);

    private readonly StoreClusterOptions _options;
    private readonly Random _random;
    private readonly Dictionary<NodeName, NodeClock> _clocks;

    // The processes of the nodes that are up or starting.
    private readonly Dictionary<NodeName, NodeLife> _lives = [];

    // The first processes, still running, of nodes whose storage was opened twice.
    private readonly SortedDictionary<NodeName, NodeLife> _earlier = [];
    private RouteTable? _routes;

    public StoreCluster(StoreClusterOptions options)
    {
        _options = options;
        _random = new Random((int)(options.Seed * 0x9e3779b9));
        Scheduler = options.Beside?.Scheduler ?? new DeterministicScheduler(options.RandomOrder ? _random.Next() : null);
        Time = options.Beside?.Time ?? new VirtualTime(Scheduler);
        Network = new SimulatedNetwork(Time, options.Seed);
        Names = [.. Enumerable.Range(1, options.Nodes).Select(i => new NodeName($"node-{i}"))];
        foreach (NodeName name in Names) MakeMedium(name);
        _clocks = Names.ToDictionary(name => name, name => new NodeClock(Time, Scheduler.CreateLane()));
    }

    public DeterministicScheduler Scheduler { get; }

    public VirtualTime Time { get; }

    public SimulatedNetwork Network { get; }

    public IReadOnlyList<NodeName> Names { get; }

    /// <summary>Empty if the nodes have databases.</summary>
    public Dictionary<NodeName, SimulatedDisk> Disks { get; } = [];

    /// <summary>Empty if the nodes have disks.</summary>
    public Dictionary<NodeName, SimulatedDatabase> Databases { get; } = [];

    /// <summary>The nodes that are up.</summary>
    public SortedDictionary<NodeName, StoreNode> Nodes { get; } = [];

    /// <summary>Makes a cluster, forms it and waits until every group has a leader.</summary>
    public static StoreCluster Start(StoreClusterOptions? options = null)
    {
        var cluster = new StoreCluster(options ?? new StoreClusterOptions());
        foreach (NodeName name in cluster.Names.Except(cluster._options.Joining)) cluster.StartNode(name);
        cluster.RunUntil(cluster.AllGroupsHaveLeaders, TimeSpan.FromSeconds(30), "every group has a leader");
        return cluster;
    }

    public KvClient CreateClient(KvClientOptions? options = null) =>
        new(new ClientConnection(this), Time, Scheduler, options ?? _options.Client, (ulong)_random.NextInt64());

    /// <summary>Opens a node on its disk and lets it join in the background; <see cref="StartFailure"/> tells if it
    /// could not. Does nothing if it is up or starting.</summary>
    public void StartNode(NodeName name)
    {
        var life = new NodeLife(name, Scheduler.CreateLane(), _clocks[name]);
        if (!_lives.TryAdd(name, life)) return;
        _clocks[name].Lane = life.Lane;
        StartFailure.Remove(name);
        _ = life.Lane.Start(() => StartNodeAsync(life));
    }

    /// <summary>Why a node could not start when it was started last.</summary>
    public Dictionary<NodeName, Exception> StartFailure { get; } = [];

    /// <summary>
    /// Simulates a power failure. The node ends, even if it is starting or paused, and its disk loses unflushed data.
    /// Does nothing if the node is down.
    /// </summary>
    public void CrashNode(NodeName name, CrashLoss loss = CrashLoss.Everything)
    {
        if (!_lives.Remove(name, out NodeLife? life)) return;
        // Cut the network and the disk first, so that nothing the dying node does reaches them.
        Network.Detach(name);
        MediumOf(name).Crash(loss);
        Nodes.Remove(name);
        _up = null;
        End(life);
    }

    private void End(NodeLife life)
    {
        life.StopTicking();
        if (life is { Node: { } node, Lane.IsPaused: false })
        {
            Task crash = life.Lane.Start(node.CrashAsync);
            Scheduler.RunUntilIdle();
            if (crash.IsFaulted) crash.GetAwaiter().GetResult();
        }
        else life.Lane.Discard();
    }

    public bool AllGroupsHaveLeaders()
    {
        if (Nodes.Count == 0 || Nodes.Values.Any(n => !n.Formed.IsCompletedSuccessfully)) return false;
        return Nodes.Values.First().Ranges.Groups.All(g => LeaderOf(g.Group) is not null);
    }

    /// <summary>The node whose replica leads a group in the highest term; null if none does.</summary>
    public NodeName? LeaderOf(GroupId group) => Nodes.Values
        .Select(node => (node.Name, Replica: node.Find(group)))
        .Where(r => r.Replica?.Status.Role == "leader")
        .OrderByDescending(r => r.Replica!.Status.Term)
        .Select(r => (NodeName?)r.Name)
        .FirstOrDefault();

    /// <summary>Lets virtual time pass.</summary>
    public void RunFor(TimeSpan time) => Time.Advance(time);

    /// <summary>Lets virtual time pass until something holds; throws if it does not within
    /// <paramref name="limit"/>.</summary>
    public void RunUntil(Func<bool> condition, TimeSpan limit, string what)
    {
        TimeSpan end = Time.Now + limit;
        Scheduler.RunUntilIdle();
        while (!condition())
        {
            if (Time.Now >= end)
                throw new TimeoutException($"Seed {_options.Seed}: after {limit.TotalSeconds:F0} simulated seconds it "
                    + $"still does not hold that {what}.");
            Time.Advance(TimeSpan.FromTicks(Math.Max(1, (Time.UntilNextTimer ?? TickPeriod).Ticks)));
        }
    }

    /// <summary>Runs work, letting time pass, until it ends.</summary>
    public T Run<T>(Func<Task<T>> work)
    {
        Running<T> running = Begin(work);
        RunUntil(() => running.HasEnded, TimeSpan.FromSeconds(120), "the call ended");
        return running.Result;
    }

    /// <summary>Starts work that goes on while time passes.</summary>
    public Running<T> Begin<T>(Func<Task<T>> work)
    {
        var running = new Running<T>();
        _ = Scheduler.Start(() => running.FollowAsync(work));
        return running;
    }

    /// <summary>Starts work that goes on while time passes.</summary>
    public Running<bool> Begin(Func<Task> work) => Begin(() => Finished(work));

    /// <summary>Runs work, letting time pass, until it ends.</summary>
    public void Run(Func<Task> work) => Run(() => Finished(work));

    private static async Task<bool> Finished(Func<Task> work)
    {
        await work();
        return true;
    }

    public ValueTask<StoreRoutes?> GetRoutesAsync() => ValueTask.FromResult(Refresh(_routes));

    /// <summary>Updates a connection's routes from all nodes that are up.</summary>
    private StoreRoutes? Refresh(RouteTable? routes)
    {
        foreach (StoreNode node in Nodes.Values) routes?.Update(node);
        return routes?.Routes;
    }

    /// <summary>
    /// Makes one attempt, like a real connection, over a network that may lose the request or the reply. All callers
    /// share one cache of presumed leaders; a client of <see cref="CreateClient"/> has its own.
    /// </summary>
    public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request) => ExecuteAsync(_routes!, group, request);

    private async Task<GroupReply> ExecuteAsync(RouteTable routes, GroupId group, GroupRequest request)
    {
        if (request.Kind is not (RequestKind.Write or RequestKind.Maintain or RequestKind.Restore
                or RequestKind.WriteFromReserve)
            && _random.NextDouble() < ReadsAnywhere)
        {
            if (routes.Routes.Ranges.Find(group) is not { Replicas: var replicas })
                return GroupReply.Of(GroupReplyStatus.Unavailable);
            return await AttemptAsync(replicas[_random.Next(replicas.Count)].Node, group, request);
        }
        if (ActivityQuestion.FindNode(request) is { } asked) return await AttemptAsync(asked, group, request);
        if (group == GroupId.Meta) Refresh(routes);
        if (routes.Leaders.Pick(group) is not { } node) return GroupReply.Of(GroupReplyStatus.Unavailable);
        GroupReply reply = await AttemptAsync(node, group, request);
        routes.Leaders.Learn(group, node, reply);
        // A real client would learn this by asking for the routes again.
        if (reply.Status is GroupReplyStatus.NotLeader or GroupReplyStatus.Unavailable
            && FindDescriptor(group) is { } descriptor) routes.Leaders.Update(descriptor);
        return reply;
    }

    /// <summary>
    /// The probability, 0 to 1, that a client's request or reply is lost, or that a request arrives after the client
    /// has given up the attempt.
    /// </summary>
    public double ClientLoss { get; set; }

    /// <summary>Share of reads that go to any replica of the group instead of its leader, 0 to 1.</summary>
    public double ReadsAnywhere { get; set; }

    /// <summary>Called when a client's request reaches a node.</summary>
    public Action<NodeName, GroupRequest>? Requested { get; set; }

    private async Task<GroupReply> SendAsync(NodeName node, GroupId group, GroupRequest request)
    {
        if (_random.NextDouble() < ClientLoss)
        {
            if (_random.Next(2) == 0) _ = Begin(() => ArriveLateAsync(node, group, request));
            await Task.Delay(AttemptTimeout, Time);
            return GroupReply.Of(GroupReplyStatus.Unknown);
        }
        GroupReply reply = await ArriveAsync(node, group, request);
        return _random.NextDouble() < ClientLoss ? GroupReply.Of(GroupReplyStatus.Unknown) : reply;
    }

    private async Task<GroupReply> ArriveLateAsync(NodeName node, GroupId group, GroupRequest request)
    {
        await Task.Delay(AttemptTimeout * (1 + 4 * _random.NextDouble()), Time);
        return await ArriveAsync(node, group, request);
    }

    private async Task<GroupReply> ArriveAsync(NodeName node, GroupId group, GroupRequest request)
    {
        bool toEarlier = _earlier.TryGetValue(node, out NodeLife? life) && _random.Next(2) == 0;
        if (!toEarlier) life = _lives.GetValueOrDefault(node);
        if (life?.Node?.Find(group) is not { } replica) return GroupReply.Of(GroupReplyStatus.Unavailable);
        Requested?.Invoke(node, request);
        // A paused node handles the request only after it resumes.
        Task<GroupReply> execution = life.Lane.IsPaused
            ? life.Lane.Start(() => replica.ExecuteAsync(request))
            : replica.ExecuteAsync(request);
        return await Attempt.WithinAsync(execution, AttemptTimeout, Time);
    }

    private async Task StartNodeAsync(NodeLife life)
    {
        NodeName name = life.Name;
        StoreNode? node = null;
        try
        {
            bool joins = !Names.Contains(name) || _options.Joining.Contains(name) || _replaced.Contains(name);
            var options = new StoreNodeOptions
            {
                Name = name,
                Nodes = [.. joins ? AllNames.Where(other => other != name) : Names.Except(_options.Joining)],
                Joins = joins,
                Groups = _options.Groups,
                Limits = _options.Limits,
                Replica = _options.Replica,
                Controller = _options.Controller,
                LogSegmentBytes = _options.LogSegmentBytes,
                Time = life.Clock,
                Scheduler = life.Lane,
                Seed = (ulong)_random.NextInt64(),
                Logger = _options.Logger,
                LogsClusterEvents = _options.Logger is not NullLogger,
                Faults = _options.Faults,
                Engine = _options.Engine(name),
                DiskEngine = EngineOf(name),
                RowCacheBytes = _options.RowCacheBytes,
                ReplicaWanted = group => _ = life.Lane.Start(() => life.OpenAsync(group, _options.SparesTicks)),
            };
            options = Hosted(options);
            node = await StoreNode.StartAsync(_options.PerNode?.Invoke(options) ?? options,
                context => OpenStorageAsync(name, context),
                _options.WrapNetwork?.Invoke(name, Network.For(name)) ?? Network.For(name));
            Nodes[name] = life.Node = node;
            _up = null;
            Network.Attach(name, frame => life.Receive(node, frame), life.Lane);
            life.StartTicking(node, TickPeriod, _options.Rests);
            await node.Formed;
            _routes ??= new RouteTable(node.Ranges, node.Formation.Limits);
            foreach (GroupId group in node.OwnGroups) await life.OpenAsync(group, _options.SparesTicks);
        }
#pragma warning disable CA1031 // The exception is kept in StartFailure.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            // A failure caused by a crash during the start does not count.
            if (_lives.GetValueOrDefault(name) != life) return;
            StartFailure[name] = failure;
            if (node is null) _lives.Remove(name);
        }
    }

    private async Task<INodeStorage> OpenStorageAsync(NodeName name, StorageContext context)
    {
        INodeStorage storage = await MediumOf(name).OpenAsync(context);
        return _options.WrapStorage?.Invoke(name, storage) ?? storage;
    }

    private sealed class ClientConnection(StoreCluster cluster) : IStoreConnection
    {
        private RouteTable? _routes;

        public ValueTask<StoreRoutes?> GetRoutesAsync() => ValueTask.FromResult(cluster.Refresh(Routes()));

        public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request) =>
            cluster.ExecuteAsync(Routes()!, group, request);

        private RouteTable? Routes() => cluster._routes is { Routes: var known }
            ? _routes ??= new RouteTable(known.Ranges, known.Limits)
            : null;
    }
}

/// <summary>
/// Work that runs on a simulated cluster. Unlike a task, it reports completion in the same scheduler step in which the
/// work ends.
/// </summary>
public sealed class Running<T>
{
    private T? _result;

    public bool HasEnded { get; private set; }

    /// <summary>Why it failed; null otherwise.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>The work's result. Rethrows the exception if the work failed.</summary>
    public T Result
    {
        get
        {
            if (Failure is { } failure) System.Runtime.ExceptionServices.ExceptionDispatchInfo.Throw(failure);
            return HasEnded ? _result! : throw new InvalidOperationException("The work has not ended.");
        }
    }

    internal async Task FollowAsync(Func<Task<T>> work)
    {
        try
        {
            _result = await work();
        }
#pragma warning disable CA1031 // Result rethrows the exception.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Failure = failure;
        }
        HasEnded = true;
    }
}
