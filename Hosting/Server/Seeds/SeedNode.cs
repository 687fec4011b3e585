using Microsoft.Extensions.Logging;
using Orleans.Raft.Common;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Server;

/// <summary>
/// One seed's node of the small store that holds the membership table. The store's own controller admits new seeds and
/// moves the replicas of a lost seed to a spare.
/// </summary>
internal sealed class SeedNode : IAsyncDisposable
{
    private const int LogBytes = 1 << 20;

    private static readonly TimeSpan TickPeriod = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan HandOverLimit = TimeSpan.FromSeconds(1);

    private readonly SeedSettings _settings;
    private readonly SeedLinks _links;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private readonly NodeLoop _loop = new(TaskScheduler.Default, TimeProvider.System, maxThreads: 4);
    private FormationRecord? _stored;
    private volatile StoreNode? _store;
    private Task _running = Task.CompletedTask;
    private volatile string? _failure;

    public SeedNode(SeedSettings settings, SeedLinks links, ILogger logger)
    {
        _settings = settings;
        _links = links;
        _logger = logger;
        Name = SeedNames.Choose(settings.Directory, settings.SiloName);
        Agreement = new FounderAgreement(settings, Name, links);
        links.Disconnected += node => _store?.Liveness.NoteDisconnected(new NodeName(node));
    }

    public string Name { get; }

    public FounderAgreement Agreement { get; }

    /// <inheritdoc cref="SeedGroup.ForgetWith"/>
    public Func<string, bool>? IsForgotten { get; set; }

    /// <summary>Whether this node was no member when it was loaded, or may have restarted before it got its replicas.</summary>
    public bool IsNew => _stored is null || Formed is not { WhyNotFilled: null };

    public bool IsOpen => _store is not null;

    /// <summary>The record of the group; null until this node is a member.</summary>
    public FormationRecord? Record => Formed?.Formation ?? _stored;

    /// <summary>The seeds keep to old formats, so they learn from the silos' store that heartbeats may be late.</summary>
    public Func<bool> IsClusterBusy { private get; set; } = static () => false;

    /// <summary>Why this node cannot work again until it is restarted; null while it works.</summary>
    public string? Failure => _failure ?? StorageFailure?.Message ?? _store?.Refusal ?? _store?.WhyHung;

    public Exception? StorageFailure => _store?.Storage.Failure;

    private StoreNode? Formed => _store is { Formed.IsCompletedSuccessfully: true } store ? store : null;

    private string Folder => Path.Combine(_settings.Directory, Name);

    /// <summary>Reads whether this node became a member in an earlier run.</summary>
    public async Task LoadAsync()
    {
        await using var disk = new LocalDisk(Folder);
        // Persist the name now by creating its folder. Other seeds may start forming a group that includes the name as
        // soon as they hear it, so it must survive a restart.
        await disk.CreateDirectoryAsync("");
        if (await NodeStorage.FindFormationAsync(disk) is { } record) _stored = FormationRecord.Decode(record);
        await Agreement.LoadAsync();
    }

    /// <summary>Starts the node. If it is one of <paramref name="nodes"/>, it forms a new group with them; otherwise it
    /// asks them to admit it. A node that is a member already stays one.</summary>
    public async Task OpenAsync(IReadOnlyList<string> nodes)
    {
        StoreNode store = await StoreNode.StartAsync(MakeOptions(nodes),
            context => NodeStorage.OpenOwnedAsync(new LocalDisk(Folder), context), _links);
        _store = store;
        _running = Task.Run(() => RunAsync(store));
    }

    public SeedHello Introduce()
    {
        Dictionary<string, string> addresses = _links.Contacts.ToDictionary(c => c.Node, c => c.Hello.Address!);
        addresses[Name] = _settings.Address.ToString();
        FormationRecord? record = Record;
        return new SeedHello(_links.ClusterId, record?.Cluster.Value, Name,
            [.. (record?.Members ?? []).Select(member => member.Name.Value)],
            VotesIn(SeedConnection.Group) && VotesIn(GroupId.Meta), addresses)
        {
            Replicas = [.. (_store?.Replicas ?? []).Where(replica => replica is { StopReason: null, Leader: not null })
                .SelectMany(replica => replica.Descriptor.Replicas).Select(place => place.Node.Value).Distinct()],
            Epoch = _settings.Epoch,
            Founders = record is null ? Agreement.Promise : null,
        };
    }

    public void Receive(ReadOnlySpan<byte> frame)
    {
        using (_loop.Enter()) _store?.Receive(frame);
    }

    public Task<GroupReply> ExecuteAsync(GroupRequest request)
    {
        using NodeLoop.Visitor visitor = _loop.Enter();
        return _store?.Find(SeedConnection.Group)?.ExecuteAsync(request)
            ?? Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable));
    }

    /// <inheritdoc cref="StoreNode.AgreeToStopAsync"/>
    public Task<string?> AgreeToStopAsync(TimeSpan limit, CancellationToken cancellationToken) =>
        Formed?.AgreeToStopAsync(limit, cancellationToken) ?? Task.FromResult<string?>(null);

    /// <summary>Lets another seed lead, so that nobody waits for an election after this one has stopped.</summary>
    public async Task HandOverAsync()
    {
        long start = TimeProvider.System.GetTimestamp();
        while (Formed?.HandOver() > 0 && TimeProvider.System.GetElapsedTime(start) < HandOverLimit)
            await Task.Delay(TickPeriod);
    }

    /// <summary>Logs a failure that no caller waits for, and keeps it for the health check.</summary>
    public void Fail(Exception failure)
    {
        _failure = failure.Message;
        SeedLog.Failed(_logger, failure, failure.Message);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running;
        _stopping.Dispose();
        if (_store is { } store) await store.DisposeAsync();
    }

    private bool VotesIn(GroupId group) => _store?.Find(group) is { StopReason: null, Leader: not null } replica
        && replica.Descriptor.Replicas.Any(place => place.Id == replica.Id && place.Role == ReplicaRole.Voter);

    /// <summary>A seed is forgotten only with its silo, or when that silo has become another seed.</summary>
    private NodeSigns SignsOf(NodeName node)
    {
        string silo = SeedNames.SiloOf(node.Value);
        return _links.Members.Any(seed => seed.Node != node.Value && SeedNames.SiloOf(seed.Node) == silo)
            || IsForgotten?.Invoke(silo) == true ? NodeSigns.Replaced : NodeSigns.None;
    }

    private async Task RunAsync(StoreNode store)
    {
        try
        {
            while (await WaitForTickAsync(store.Rest()))
            {
                store.Liveness.Strained.Note(store.Name, IsClusterBusy(), isSlow: false, store.Now);
                using (_loop.Enter()) store.Tick();
                if (!store.Formed.IsCompleted) continue;
                await store.Formed;
                if (store.Ranges.Level < 0) store.ReportSoon();
                foreach (GroupId group in store.OwnGroups)
                {
                    Replica? replica = store.Find(group);
                    if (replica is { StopReason: null }) continue;
                    if (replica is { Status.Role: "failed" }) throw new IOException(replica.StopReason);
                    await store.OpenReplicaUnlessRemovedAsync(group, _loop);
                }
            }
        }
        catch (Exception failure)
        {
            Fail(failure);
        }
    }

    /// <returns>False if the node stops.</returns>
    private async Task<bool> WaitForTickAsync(TimeSpan rest)
    {
        await Task.Delay(rest > TimeSpan.Zero ? rest + StoreClock.TimerSlack : TickPeriod, _stopping.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !_stopping.IsCancellationRequested;
    }

    private StoreNodeOptions MakeOptions(IReadOnlyList<string> nodes) => new()
    {
        Name = new NodeName(Name),
        Nodes = [.. nodes.Select(node => new NodeName(node))],
        Joins = !nodes.Contains(Name),
        JoinsIfFormed = true,
        Contacts = () => _links.Members.Select(seed => new NodeName(seed.Node)),
        Signs = SignsOf,
        Groups = 1,
        // The table needs nothing newer, so its formats never stand in the way of a rollback.
        LevelLimit = static () => 1,
        ReplicationFactor = _settings.Replicas,
        Controller = new ControllerOptions
        {
            IsBalanceOn = false,
            SelfRepair = new SelfRepairOptions { ForgetAfter = null },
            ReportInterval = _settings.GoneAfter / 20,
            DecisionInterval = _settings.GoneAfter / 20,
            Placement = new PlacementOptions
            {
                ReplicaCount = _settings.Replicas,
                SuspectAfter = _settings.GoneAfter / 2,
                GoneAfter = _settings.GoneAfter,
                SplitBytes = long.MaxValue,
                SplitOperationsPerSecond = double.PositiveInfinity,
            },
        },
        LogSegmentBytes = LogBytes,
        // The disk space guard is off, because the table is tiny and silos must be able to start and stop while a disk
        // is nearly full. Digest checks are off, because a diverged replica would stop this seed before the replica
        // could be rebuilt.
        Replica = new()
        {
            SnapshotLogBytes = LogBytes,
            GuardsSpace = false,
            CheckInterval = TimeSpan.Zero,
            // Each silo writes its heartbeat every 2 s, so the group would never be idle for the usual second.
            SilenceAfter = TickPeriod,
            // The liveness frames are most of what idle seeds send.
            HeartbeatInterval = TimeSpan.FromMilliseconds(160),
        },
        Time = StoreClock.Instance,
        Scheduler = _loop,
        Seed = (ulong)Random.Shared.NextInt64(),
        Logger = _logger,
    };
}
