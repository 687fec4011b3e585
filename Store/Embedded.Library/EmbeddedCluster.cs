using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Embedded;

/// <summary>A whole cluster in one process: durable, with real threads and clocks, and without Orleans.</summary>
public sealed partial class EmbeddedCluster : IClusterAdministration, IFaultControl, INodeControl, IStoreConnection,
    IAsyncDisposable
{
    /// <summary>How long an attempt may take before another replica is asked.</summary>
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan VersionCheckPeriod = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan FormationTimeout = TimeSpan.FromSeconds(30);

    // How many replicas a node opens at a time. Each may read a snapshot into memory.
    private const int OpenAtATime = 64;

    private readonly EmbeddedOptions _options;
    private readonly NodeFolders _folders;
    private readonly InProcessNetwork _network = new();
    private readonly MemoryPool _memory = MemoryPool.OfProcess();
    private readonly ConcurrentDictionary<NodeName, StoreNode> _nodes = new();

    // Nodes that cannot run because their data is missing or unusable.
    private readonly ConcurrentDictionary<NodeName, LostNode> _lost = new();
    private readonly SemaphoreSlim _control = new(1, 1);
    private readonly ILogger _logger;
    private readonly Timer _ticker;
    private volatile NodeName[] _names;

    // The members when a node was last killed. They count while no running node knows the cluster.
    private volatile NodeName[] _lastMembers = [];
    private RouteTable? _routes;
    private FormationRecord? _formation;
    private KvClient? _client;

    private EmbeddedCluster(EmbeddedOptions options)
    {
        _options = options;
        _names = [.. options.NodeNames];
        _logger = options.LoggerFactory.CreateLogger("Orleans.Raft");
        _folders = new NodeFolders(options, _logger);
        _ticker = new Timer(static cluster => ((EmbeddedCluster)cluster!).Tick(), this, TickPeriod, TickPeriod);
    }

    /// <summary>The client of this cluster. Others may be made with <see cref="CreateClient"/>.</summary>
    public KvClient Client => _client ?? throw new InvalidOperationException("The cluster is not started.");

    /// <summary>How many messages the replicas on running nodes have sent to other nodes so far.</summary>
    public long SentMessages => _nodes.Values.Sum(node => node.SentMessages);

    /// <summary>A running node, for tests; null if it does not run.</summary>
    internal StoreNode? Find(NodeName node) => _nodes.GetValueOrDefault(node);

    /// <summary>
    /// Opens or creates the data directory and starts all nodes. If a node's data is missing, damaged or belongs to
    /// another node, the node stays down, provided that the others can serve without it. Its
    /// <see cref="NodeStatus.Problem"/> in <see cref="GetStatusAsync"/> gives the reason and the remedy. The shell
    /// commands in that text correspond to <see cref="StartAsync(NodeName, CancellationToken)"/>,
    /// <see cref="ReplaceNodeRequest"/> and <see cref="AddAsync"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The options are invalid; the message lists every problem.</exception>
    /// <exception cref="FormationException">Too few nodes have their data, or the cluster was formed with another
    /// configuration.</exception>
    /// <exception cref="IOException">
    /// The disk fails or holds damaged data on too many nodes, or another process uses the data directory.
    /// </exception>
    public static async Task<EmbeddedCluster> StartAsync(EmbeddedOptions options)
    {
        // The nodes read these lists once their storage is open, and again whenever one of them starts.
        options = options with
        {
            SplitKeys = options.SplitKeys?.Select(key => key.AsSpan().ToArray()).ToArray(),
            Zones = options.Zones?.ToArray(),
        };
        IReadOnlyList<string> problems = options.Validate();
        if (problems.Count > 0) throw new ArgumentException(string.Join(" ", problems));
        var cluster = new EmbeddedCluster(options);
        try
        {
            await cluster.StartNodesAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Makes another client, with sessions of its own.</summary>
    public KvClient CreateClient(KvClientOptions? options = null) =>
        new KvClient(this, TimeProvider.System, TaskScheduler.Default, options ?? _options.Client, NextSeed())
            .ForApplications();

    /// <summary>Waits until every group has a leader.</summary>
    public async Task WaitForLeadersAsync(CancellationToken cancellationToken = default)
    {
        while ((await GetStatusAsync(cancellationToken)).Groups.Any(g => g.Leader is null))
            await Task.Delay(TickPeriod, cancellationToken);
    }

    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        FormationRecord formation = _formation ?? throw new InvalidOperationException("The cluster is not started.");
        ClusterStatus status = ClusterView.Merge(formation, [.. _names.Select(ViewOf)], _routes?.Routes.Ranges);
        return Task.FromResult(status with { Members = [.. status.Members.Select(WithOwnBounds)] });

        NodeView ViewOf(NodeName name) => _nodes.TryGetValue(name, out StoreNode? node)
            ? NodeViews.Of(node) with { IsIsolated = _network.IsIsolated(name) }
            : new NodeView(
                name, new NodeStatus(name, IsUp: false, LogBytes: 0, Snapshots: 0, MemoryBytes: 0, ProblemOf(name)));
    }

    public async Task<AdministrationAnswer> AdministerAsync(
        AdministrationRequest request, CancellationToken cancellationToken = default)
    {
        AdministrationAnswer answer = await new AdministrationClient(this, TimeProvider.System, _options.Client.Timeout)
            .AskAsync(request, cancellationToken);
        return answer with
        {
            Nodes = [.. answer.Nodes.Select(node =>
                node with { Problem = ProblemOf(node.Name, node.State == NodeState.Removed) })],
        };
    }

    /// <summary>
    /// Moves the store's time forward for a test. Returns when the keys, cache entries and leases that would have
    /// expired meanwhile are gone. It waits for as long as a group has no majority.
    /// </summary>
    /// <exception cref="InvalidOperationException"><see cref="EmbeddedOptions.HasTestClock"/> is off.</exception>
    public Task AdvanceTimeAsync(TimeSpan time, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        return _options.HasTestClock
            ? new TimeSkip(() => _nodes.Values, time + TimeSkip.Slack).RunAsync(cancellationToken)
            : throw new InvalidOperationException(
                "Advancing the time removes keys early, so it needs the option HasTestClock. Nothing was changed.");
    }

    ValueTask<StoreRoutes?> IStoreConnection.GetRoutesAsync() => GetRoutesAsync();

    Task<GroupReply> IStoreConnection.ExecuteAsync(GroupId group, GroupRequest request) => ExecuteAsync(group, request);

    internal ValueTask<StoreRoutes?> GetRoutesAsync()
    {
        LearnRoutes();
        return ValueTask.FromResult(_routes?.Routes);
    }

    internal async Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        if (StoreNode.FindRecoverRequest(request) is { } recover) return await RecoverAsync(recover);
        // The routes do not contain the meta group; only nodes know where it is.
        if (group == GroupId.Meta) LearnRoutes();
        if ((ActivityQuestion.FindNode(request) ?? _routes!.Leaders.Pick(group)) is not { } node)
            return GroupReply.Of(GroupReplyStatus.Unavailable);
        // An isolated leader may never answer. Then it is unknown whether the request was applied.
        GroupReply reply = _nodes.TryGetValue(node, out StoreNode? store) && store.Find(group) is { } replica
            ? await Attempt.WithinAsync(replica.ExecuteAsync(request), AttemptTimeout, TimeProvider.System)
            : GroupReply.Of(GroupReplyStatus.Unavailable);
        _routes!.Leaders.Learn(group, node, reply);
        return reply;
    }

    /// <summary>A descriptor's bounds are arrays, and the replicas in this process check keys against them.</summary>
    private static GroupReplicas WithOwnBounds(GroupReplicas group) => group with
    {
        Descriptor = group.Descriptor with { Start = [.. group.Descriptor.Start], End = [.. group.Descriptor.End] },
    };

    private void LearnRoutes()
    {
        foreach (StoreNode node in _nodes.Values) _routes?.Update(node);
    }

    public async ValueTask DisposeAsync()
    {
        await _ticker.DisposeAsync();
        if (_client is not null) await _client.DisposeAsync();
        foreach (StoreNode node in _nodes.Values)
        {
            _network.Detach(node.Name);
            await node.DisposeAsync();
        }
        _nodes.Clear();
        _control.Dispose();
    }

    private void Tick()
    {
        foreach ((_, StoreNode node) in _nodes) node.Tick();
    }

    private static ulong NextSeed() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
}
