using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Grains;

/// <summary>
/// A node of the store that this silo hosts. It opens the node's storage, takes part in forming the cluster, and
/// activates a grain for every replica of the node. If such a grain is deactivated, the node reactivates it.
/// </summary>
internal sealed class SiloNode : IAsyncDisposable
{
    private static readonly TimeSpan WatchPeriod = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan WaitingNoticePeriod = TimeSpan.FromSeconds(5);

    private readonly SiloNodes _silo;
    private readonly SiloVersions _versions;
    private readonly NodeEntrance _entrance;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource _serving = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();
    private readonly HandOver _handOver;
    private StoreNode? _store;
    private bool _disposed;
    private Task _watch = Task.CompletedTask;
    private Task _ticking = Task.CompletedTask;

    internal SiloNode(NodeName name, SiloNodes silo, IGrainFactory grains, SiloSurroundings surroundings, ILogger logger)
    {
        Name = name;
        _silo = silo;
        Ticks = new TickGrid(Options.TickPeriod, () => Environment.TickCount64);
        Peers = new NodePeers(this, grains, logger, _stopping.Token);
        _handOver = new HandOver(name, logger, _stopping.Token);
        _versions = surroundings.Versions;
        _entrance = new NodeEntrance(Options, surroundings, logger);
        _logger = logger;
    }

    public NodeName Name { get; }

    /// <summary>Completes when every replica of this node knows a leader; fails if the node cannot be part of its
    /// cluster.</summary>
    public Task Serving => _serving.Task;

    /// <summary>The node; null before its storage was opened.</summary>
    public StoreNode? Store => _store;

    /// <summary>
    /// Why this node is not ready for clients; null while the storage answers, and every replica of this node knows a
    /// leader and has a majority.
    /// </summary>
    public string? WhyNotReady
    {
        get
        {
            if (IsLeaving) return $"{Name} is about to stop";
            if (FormedStore is not { } store) return _store is null ? $"{Name} starts" : _entrance.DescribeWait(_store);
            if ((store.Refusal ?? store.WhyReplaced ?? store.DescribeStall()) is { } trouble) return trouble;
            if (Peers.Opening is { Count: > 0 } opening)
                return $"{Name} is still opening its replicas of {string.Join(", ", opening)}";
            // A rolling upgrade that has begun from older formats must stop at its first silo.
            if (store.Ranges.Level is >= 0 and < FeatureLevel.Floor)
                return $"{Name} needs the formats of {FeatureLevel.Of(FeatureLevel.Floor).Program}; its log says more";
            GroupId[] without = [.. store.OwnGroups.Where(group => !store.HasWorkingLeader(store.Find(group)))];
            return without.Length > 0 ? $"{Name} knows no leader for {string.Join(", ", without)}"
                : _serving.Task.IsCompletedSuccessfully ? store.WhyNotFilled : $"{Name} starts";
        }
    }

    /// <summary>Why this node cannot work again until it is restarted; null while it works.</summary>
    public string? WhyNotLive => _store?.Storage.Failure is { } failure ? $"the storage failed: {failure.Message}"
        : (_store?.Refusal ?? _store?.WhyHung ?? (Options.Slots is null ? _store?.WhyReplaced : null)) is { } why
            ? why
        : _serving.Task.Exception is { InnerException: { } cause } ? cause.Message : null;

    /// <summary>Whether the node hands over its leadership because it is about to stop.</summary>
    public bool IsLeaving => _handOver.HasBegun;

    internal OrleansRaftOptions Options => _silo.Options;

    internal TickGrid Ticks { get; }

    /// <summary>The grains of its replicas.</summary>
    internal NodePeers Peers { get; }

    /// <summary>Completes when the node has stopped on this silo.</summary>
    internal Task Ended => _ended.Task;

    /// <summary>Whether another silo has opened the storage: then this node cannot work any more.</summary>
    internal bool IsFenced => _store?.Storage.Failure is FencedException;

    /// <summary>
    /// Whether this node is a slot that was expelled from the cluster during a recovery. The silo keeps running its
    /// other slots.
    /// </summary>
    internal bool IsExpelledSlot => Options.Slots is not null && _store?.Refusal is not null;

    /// <summary>The node, once the cluster has formed; else null.</summary>
    internal StoreNode? FormedStore => _store is { Formed.IsCompletedSuccessfully: true } store ? store : null;

    /// <summary>Stops the node gracefully, however long that takes.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, true)) return;
        await StopWatchAsync();
        await StopStoreAsync(crashes: false);
        _stopping.Dispose();
    }

    /// <summary>
    /// Transfers the leadership of this node's groups to other nodes, and keeps doing so until the node stops. The node
    /// serves requests in the meantime. As a result, no client has to wait for an election when it stops.
    /// </summary>
    /// <param name="leaves">Tells whether another node is also about to stop. Such nodes are not made leaders.</param>
    /// <returns>The number of groups that the node still leads after <paramref name="limit"/>. Returns 0 as soon as the
    /// node leads no group.</returns>
    internal Task<int> HandOverAsync(TimeSpan limit, Func<NodeName, bool> leaves) =>
        _handOver.BeginAsync(FormedStore, limit, leaves);

    internal SiloViewMessage View() => FormedStore is { } store && store.GetStatus() is var status
        ? new(Name.Value, MessageConverter.ToMessage(status, _silo) with
        {
            DirectLinks = [.. store.Directory.Nodes.Select(node => node.Name).Where(_silo.Network.IsLinked).Order()
                .Select(node => node.Value)],
        }, Peers.DescribeAll(store))
        {
            Events = status.Events
                ?.Select(one => $"{one.Time.UtcTicks}\n{one.Node}\n{(one.IsDown ? "down" : "back")}\n{one.Text}").ToArray(),
        }
        : new SiloViewMessage(Name.Value, null, []) { HasStore = _store?.Storage.Formation is not null };

    /// <summary>
    /// Whether a replica has failed for the lifetime of this process and is still this node's current replica of its
    /// group.
    /// </summary>
    internal bool IsFailed(Replica replica) =>
        replica.Phase == ReplicaPhase.Failed && FormedStore is { } store
            && ReferenceEquals(store.Find(replica.Group), replica);

    internal async Task OpenStoreAsync()
    {
        _ = Task.Run(ControlJson.Prepare);
        _store = await StoreNode.StartAsync(_entrance.Complete(new StoreNodeOptions
        {
            Name = Name,
            Nodes = Options.FormingNodes,
            Joins = Options.JoinsAs(Name),
            JoinsIfFormed = Options.JoinsIfFormed,
            Zone = Options.ZoneOf(Name),
            Groups = Options.Groups,
            SplitKeys = Options.SplitKeys,
            Limits = Options.Limits,
            Replica = Options.Replica,
            ReplicationFactor = Options.Controller.Placement.ReplicaCount,
            Controller = Options.Controller,
            LogSegmentBytes = Options.LogSegmentBytes,
            Time = StoreClock.Instance,
            Scheduler = _silo.Loop,
            Seed = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))),
            Logger = _logger,
            ReplicaWanted = ActivateWanted,
            IsMeasured = true,
            LogsClusterEvents = true,
            WatchesStrain = true,
            Memory = _silo.Memory,
            Engine = Options.Engine,
            EngineOfNewStores = Options.DiskEngine is null ? StoreEngine.Memory : StoreEngine.Disk,
            DiskEngine = Options.DiskEngine,
            Backups = _silo.Host.ReadBackup is { } read ? new BackupFeed(read) : null,
            GetRestore = _silo.Host is { RestoreStance: not null } host
                ? () => new(host.ReadBackup is not null, host.RestoreStance?.EndVersion)
                : null,
            LevelLimit = FindLevelLimit,
        }), context => Options.OpenStorage(Name, context), _silo.Network);
    }

    private int FindLevelLimit()
    {
        // A slot can come to any silo, so the level waits until the version of every silo is known.
        int lowest = _versions.FindLowestLevel(unknown: Options.Slots is null ? FeatureLevel.Floor : 0);
        return Options.KeepFormats ? Math.Min(lowest, FeatureLevel.Floor) : lowest;
    }

    /// <param name="crashes">Whether there is no time for an orderly stop. Then nothing that is still queued is written
    /// to the disk, as in a crash.</param>
    internal async Task StopStoreAsync(bool crashes)
    {
        if (_store is { } store)
        {
            if (crashes) await store.CrashAsync();
            await store.DisposeAsync();
        }
        _ended.TrySetResult();
    }

    internal void StartWatch()
    {
        // These run until the node stops; the caller does not wait for them.
        _watch = Task.Run(WatchAsync, CancellationToken.None);
        _ticking = Task.Run(TickAsync, CancellationToken.None);
        // Slots need the thread pool for their database and their messages anyway.
        if (Options.Slots is not null) return;
        var spare = new SpareThread(_store!, _silo.Loop, Serving, Options.Replica.HeartbeatInterval);
        _ticking = Task.WhenAll(_ticking, spare.RunAsync(_stopping.Token));
    }

    internal async Task StopWatchAsync()
    {
        await _stopping.CancelAsync();
        await _watch;
        await _ticking;
        await _handOver.Ended;
    }

    /// <summary>Ticks the node itself. Its replicas are ticked by the timers of their grains.</summary>
    private async Task TickAsync()
    {
        for (TimeSpan rest = TimeSpan.Zero; !_stopping.IsCancellationRequested; rest = _store!.Rest())
        {
            await Task.Delay(Ticks.UntilEndOf(rest), _stopping.Token).Ended();
            if (!_stopping.IsCancellationRequested) _store!.Tick();
        }
    }

    private async Task WatchAsync()
    {
        Task recording = Task.CompletedTask;
        try
        {
            StoreNode store = _store!;
            await _entrance.EnterAsync(store, _stopping.Token);
            recording = _entrance.RecordAsync(_stopping.Token);
            using var timer = new PeriodicTimer(Options.TickPeriod);
            var notices = new LogThrottle(TimeProvider.System, WaitingNoticePeriod);
            do
            {
                await Peers.ActivateMissingAsync(store);
                if (recording.IsFaulted) await recording;
                if (!Serving.IsCompleted && Options.Slots is null && (store.Refusal ?? store.WhyReplaced) is { } why)
                    throw new FormationException(why);
                if (notices.TryPass() && Peers.Opening is { Count: > 0 } opening)
                    SiloNodeLog.Opening(_logger, Name, string.Join(", ", opening));
                if (!Serving.IsCompleted && store.OwnGroups.All(group => store.Find(group)?.Leader is not null))
                    _serving.TrySetResult();
                // The first checks run in quick succession, so that a small store is reported ready without delay.
                if (timer.Period < WatchPeriod) timer.Period += Options.TickPeriod;
            }
            while (await timer.WaitForNextTickAsync(_stopping.Token));
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            _serving.TrySetCanceled(_stopping.Token);
        }
        // Whatever failed, callers that wait for this node to serve must learn of it.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            SiloNodeLog.CannotServe(_logger, failure, Name, failure.Message);
            _serving.TrySetException(failure);
        }
    }

    /// <summary>
    /// Activates the grain of a replica that was added to this node at run time, without waiting for the watch loop to
    /// notice the replica.
    /// </summary>
    private void ActivateWanted(GroupId group)
    {
        if (!_stopping.IsCancellationRequested) _ = Peers.ActivateAsync(group);
    }
}
