using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>
/// The nodes of the store that this silo hosts. By default there is one node, which has the silo's name and runs as
/// long as the silo does. If the store uses slots (nodes whose storage any silo can open), these are the slots that the
/// silo currently holds, possibly none.
/// </summary>
internal sealed class SiloNodes : ILifecycleParticipant<ISiloLifecycle>, IAsyncDisposable
{
    /// <summary>As far as a client's limit grows.</summary>
    private const double MostSlowness = 4;

    private readonly ConcurrentDictionary<NodeName, SiloNode> _nodes = new();
    private readonly TaskCompletionSource _serving = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly IGrainFactory _grains;
    private readonly SiloSurroundings _surroundings;
    private readonly NodePlaces _places;
    private readonly Departures _departures;
    private readonly SiloEnd _end;
    private readonly ILogger<SiloNode> _logger;
    private long _leavingSince;
    private bool _disposed;

    internal SiloNodes(IOptions<OrleansRaftOptions> options, ILocalSiloDetails silo, IGrainFactory grains,
        SiloNetwork network, NodePlaces places, Departures departures, SiloSurroundings surroundings,
        SiloEnd end, IStoreHost host, ILogger<SiloNode> logger)
    {
        Options = options.Value;
        SiloName = silo.Name;
        _grains = grains;
        Network = network;
        _surroundings = surroundings;
        _places = places;
        _departures = departures;
        _end = end;
        Host = host;
        _logger = logger;
        network.Disconnected += NoteDisconnected;
    }

    public string SiloName { get; }

    /// <summary>Runs the replicas, write-ahead logs and links of all these nodes.</summary>
    internal NodeLoop Loop { get; } =
        new(TaskScheduler.Default, TimeProvider.System, Math.Max(4, Environment.ProcessorCount));

    /// <summary>The nodes that this silo hosts now, sorted by name.</summary>
    public IReadOnlyList<SiloNode> Hosted => [.. _nodes.Values.OrderBy(node => node.Name)];

    /// <summary>Completes when every replica of this silo knows a leader; fails if the silo cannot be part of its
    /// cluster.</summary>
    public Task Serving => _serving.Task;

    /// <summary>
    /// Why this silo is not ready for clients; null while every replica of this silo leads or follows a leader.
    /// </summary>
    public string? WhyNotReady => IsLeaving ? $"{SiloName} is about to stop"
        : _end.Reason ?? Hosted.Where(node => !node.IsExpelledSlot).Select(node => node.WhyNotReady)
            .FirstOrDefault(why => why is not null)
            ?? (_serving.Task.IsCompletedSuccessfully ? Host.Gate.WhyNotReady ?? _surroundings.WhyNoTableReplica
                : Options.StoresData ? $"{SiloName} starts"
                : $"{SiloName} stores no data, and no silo that holds the store has answered yet");

    /// <summary>
    /// Why this silo cannot work again until it is restarted; null while it works. A slot that another silo has opened
    /// does not count as a failure.
    /// </summary>
    public string? WhyNotLive => _end.Reason ?? Hosted.Where(node => !node.IsFenced && !node.IsExpelledSlot)
        .Select(node => node.WhyNotLive).FirstOrDefault(why => why is not null)
        ?? _serving.Task.Exception?.InnerException?.Message;

    /// <summary>Whether this silo hands over its leadership because it is about to stop.</summary>
    public bool IsLeaving => Volatile.Read(ref _leavingSince) != 0;

    /// <summary>How much of <see cref="OrleansRaftOptions.StopWithin"/> the stop has used.</summary>
    internal TimeSpan TimeLeaving => IsLeaving ? TimeProvider.System.GetElapsedTime(_leavingSince) : TimeSpan.Zero;

    /// <summary>Why no other silo should stop yet: this one is about to get replicas that are missing.</summary>
    internal string? WhyNotFilled => FormedStore?.WhyNotFilled ?? _surroundings.WhyNoTableReplica;

    /// <summary>The replicas on this silo, except those of the meta group.</summary>
    internal IEnumerable<Replica> DataReplicas =>
        Hosted.SelectMany(node => node.FormedStore?.Replicas ?? []).Where(replica => replica.Group != GroupId.Meta);

    /// <summary>Why writes fail or will soon fail for lack of disk space or memory; null if there is room.</summary>
    internal string? WhyShortOfSpace => Hosted
        .Select(node => node.Store?.WhyShortOfSpace is { } why ? $"{node.Name}: {why}" : null)
        .FirstOrDefault(why => why is not null);

    /// <summary>Why calls take long: this silo is overloaded, or much slower than its peers.</summary>
    internal string? WhyStrained => Hosted.Select(node => node.Store?.Control?.Strain switch
    {
        { WhySlow: { } why } => $"{node.Name} is slow; {why}",
        { WhyOverloaded: { } why } => $"{node.Name} is overloaded; {why}",
        _ => null,
    }).FirstOrDefault(why => why is not null);

    /// <summary>Whether a silo of the cluster has so much work that its heartbeats may be late.</summary>
    internal bool IsClusterBusy => FormedStore?.Liveness.Strained.Busy.Any() == true;

    internal OrleansRaftOptions Options { get; }

    internal IStoreHost Host { get; }

    /// <summary>The silo's own long work, for its status.</summary>
    internal WorkMeters Work { get; } = new();

    /// <summary>The memory that the nodes of this silo share.</summary>
    internal MemoryPool Memory { get; } = MemoryPool.OfProcess();

    /// <summary>By how much the time limits of calls grow, because this silo has been running late.</summary>
    internal double Slowness => Math.Min(FormedStore?.Slowness ?? 1, MostSlowness);

    internal TimeSpan AttemptTimeout => Options.AttemptTimeout * Slowness;

    internal SiloNetwork Network { get; }

    /// <summary>Any node on this silo that is part of the formed cluster; null if there is none.</summary>
    internal StoreNode? FormedStore
    {
        get
        {
            foreach ((_, SiloNode node) in _nodes)
                if (node.FormedStore is { } store && !node.IsExpelledSlot) return store;
            return null;
        }
    }

    void ILifecycleParticipant<ISiloLifecycle>.Participate(ISiloLifecycle lifecycle)
    {
        if (Options.Slots is not null || Options.OutlivesGrains || !Options.StoresData) return;
        lifecycle.Subscribe("OrleansRaft.Store", ServiceLifecycleStage.RuntimeStorageServices,
            _ => OpenOwnAsync(), StopStoresAsync);
        lifecycle.Subscribe("OrleansRaft.Peers", ServiceLifecycleStage.Active, StartWatchesAsync,
            _ => StopWatchesAsync());
    }

    /// <summary>May be called twice: the silo has registered this object under two types.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, true)) return;
        foreach (SiloNode node in Hosted) await node.DisposeAsync();
        _serving.TrySetCanceled();
    }

    /// <summary>The node with this name; null if this silo does not host it.</summary>
    public SiloNode? Find(NodeName node) => _nodes.GetValueOrDefault(node);

    /// <summary>
    /// Transfers the leadership of this silo's groups to other silos, and keeps doing so until the silo stops. The silo
    /// serves requests in the meantime. As a result, no client has to wait for an election when it stops.
    /// </summary>
    /// <returns>The number of groups that the silo still leads after <paramref name="limit"/>. Returns 0 as soon as the
    /// silo leads no group.</returns>
    public async Task<int> HandOverAsync(TimeSpan limit)
    {
        BeginLeaving();
        Task<int[]> handingOver = Task.WhenAll(Hosted.Select(node => node.HandOverAsync(limit, Leaves)));
        await _departures.AnnounceAsync(handingOver);
        return (await handingOver).Sum();
    }

    /// <summary>
    /// Waits until this silo's groups keep their majorities without it, and warns if they do not. Call it before
    /// <see cref="HandOverAsync"/>.
    /// </summary>
    internal async Task AgreeToStopAsync(CancellationToken cancellationToken)
    {
        BeginLeaving();
        if (FormedStore is { } store
            && await store.AgreeToStopAsync(Options.AgreeWithin, cancellationToken) is { } left)
            SiloNodeLog.LeavesBehind(_logger, store.Name, left);
    }

    /// <summary>A group's running replica on this silo, and its node; null if there is none.</summary>
    internal (NodeName Node, Replica Replica)? FindReplica(GroupId group)
    {
        foreach ((NodeName name, SiloNode node) in _nodes)
            if (node.Store?.Find(group) is { StopReason: null } replica) return (name, replica);
        return null;
    }

    /// <summary>
    /// Opens a slot's storage and starts the slot on this silo, which fences the silo that had it open before. The slot
    /// is listed as hosted only after it has started, so that it cannot be stopped in the middle of its startup.
    /// </summary>
    internal async Task HostAsync(NodeName slot)
    {
        if (Find(slot) is not null) throw HostedAlready(slot);
        SiloNode node = Make(slot);
        try
        {
            await node.OpenStoreAsync();
            _places.NoteHosted(slot);
            node.StartWatch();
            if (!_nodes.TryAdd(slot, node)) throw HostedAlready(slot);
            // If this object was disposed meanwhile, the disposal has missed the new node.
            ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed), this);
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    /// <summary>Stops a slot on this silo.</summary>
    internal async Task EndAsync(NodeName slot, bool crashes = false)
    {
        if (Find(slot) is not { } node) return;
        await node.StopWatchAsync();
        await node.StopStoreAsync(crashes);
        _places.NoteGone(slot);
        _nodes.TryRemove(slot, out _);
        await node.DisposeAsync();
    }

    /// <summary>
    /// Lets a node of this silo conduct a recovery. If no node here can, the client tries another gateway.
    /// </summary>
    internal Task<GroupReply> RecoverAsync(RecoverRequest request) =>
        Hosted.Select(node => node.Store).FirstOrDefault(store => store is { CanRecover: true })?.RecoverAsync(request)
        ?? Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable));

    /// <summary>Tells the nodes here that the nodes of another silo have probably ended.</summary>
    internal void NoteDisconnected(SiloAddress silo)
    {
        foreach (StoreNode store in _nodes.Values.Select(node => node.FormedStore).OfType<StoreNode>())
            foreach (FormationNode other in store.Directory.Nodes)
                if (silo.Equals(_places.Find(other.Name))) store.Liveness.NoteDisconnected(other.Name);
    }

    internal void NoteServing() => _serving.TrySetResult();

    internal void NoteCannotServe(Exception failure) => _serving.TrySetException(failure);

    private void BeginLeaving() => Interlocked.CompareExchange(ref _leavingSince, TimeProvider.System.GetTimestamp(), 0);

    private bool Leaves(NodeName node) => _nodes.ContainsKey(node) || _departures.IsLeaving(node);

    private SiloNode Make(NodeName name) => new(name, this, _grains, _surroundings, _logger);

    /// <summary>Shows long work in the silo's status, until <see cref="EndWork"/>.</summary>
    internal WorkProgress NoteWork(string what, long done, long total) =>
        Work.Note(what, done, total, TimeSpan.FromMilliseconds(Environment.TickCount64));

    internal void EndWork(string what) => Work.End(what);

    private InvalidOperationException HostedAlready(NodeName name) => new($"{SiloName} hosts {name} already.");

    /// <summary>Opens the node that has the silo's name.</summary>
    internal Task OpenOwnAsync() => Make(new NodeName(SiloName)) is var node && _nodes.TryAdd(node.Name, node)
        ? node.OpenStoreAsync()
        : throw HostedAlready(new NodeName(SiloName));

    internal Task StopWatchesAsync() => Task.WhenAll(Hosted.Select(node => node.StopWatchAsync()));

    internal Task StartWatchesAsync(CancellationToken cancellationToken)
    {
        foreach (SiloNode node in Hosted)
        {
            node.StartWatch();
            _ = node.Serving.ContinueWith(_serving.TrySetFromTask, TaskScheduler.Default);
        }
        return Task.CompletedTask;
    }

    internal async Task StopStoresAsync(CancellationToken cancellationToken)
    {
        foreach (SiloNode node in Hosted) await node.StopStoreAsync(cancellationToken.IsCancellationRequested);
    }
}
