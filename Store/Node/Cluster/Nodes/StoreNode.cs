using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// One node of the store: its storage, its cluster membership, its links to other nodes, and its open replicas. The
/// host passes it incoming frames and ticks it regularly. Thread-safe.
/// </summary>
internal sealed partial class StoreNode : IAsyncDisposable
{
    private readonly StoreNodeOptions _options;
    private readonly ClusterFormation _formation;
    private readonly long _startTimestamp;

    // The cluster record and the replicas share this lock, so that they are initialized atomically after formation.
    private readonly Lock _lock = new();
    private readonly FrameIntake _intake;
    private readonly OwnershipCheck _ownership;
    private readonly ClusterRecord _cluster;
    private readonly OwnReplicas _replicas;
    private readonly SharedRandom _random;
    private volatile NodeControl? _control;
    private StoreMetrics? _metrics;

    private StoreNode(StoreNodeOptions options, FormationPlan plan, INodeStorage storage, INetwork network)
    {
        _options = options;
        Storage = storage;
        _random = new SharedRandom(options.Seed);
        _startTimestamp = options.Time.GetTimestamp();
        Folders = new FolderGuard(options.Name, storage, network, options.Replica.ElectionTimeout, options.Faults,
            options.Logger, () => Now, NextRandom);
        Folders.Refused += StopReplicas;
        _formation = new ClusterFormation(options.Name, plan, options.Joins, options.JoinsIfFormed, storage,
            network, _random.NextGuid, this, Folders, options.Logger);
        _cluster = new ClusterRecord(this, options, _formation, network, _lock);
        _replicas = new OwnReplicas(this, options, _cluster, _lock);
        _ownership = new OwnershipCheck(storage, options, StopReplicas);
        _intake = new FrameIntake(this, options.Logger);
        Liveness = new NodeLiveness(options.Replica.ElectionTimeout, () => Now);
        Space = new SpaceGuard(this, options);
        Recovery = new RecoveryConductor(this, new RecoveryAgent(this, _cluster, _replicas), options);
    }

    public NodeName Name => _options.Name;

    public INodeStorage Storage { get; }

    /// <summary>Completes when this node is part of a formed cluster; fails with <see cref="FormationException"/> if it
    /// cannot be.</summary>
    public Task Formed { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// Completes when the node finds that its storage was opened elsewhere. The node has stopped working, and the host
    /// must dispose of it. Never completes if the storage is protected by a lock.
    /// </summary>
    public Task Replaced => _ownership.Replaced;

    /// <summary>The nodes for which this node waits while the cluster is not formed.</summary>
    public IReadOnlyList<WaitedForNode> WaitingFor =>
        _formation.Formed.IsCompletedSuccessfully ? Folders.WaitingFor : _formation.WaitingFor;

    /// <summary>The cluster's record. Valid once <see cref="Formed"/> completed.</summary>
    public FormationRecord Formation => _cluster.Current;

    /// <summary>The cluster's nodes as this one knows them; see <see cref="SetNodesAsync"/>. Valid once
    /// <see cref="Formed"/> completed.</summary>
    public NodeDirectory Directory => _cluster.Directory;

    /// <summary>
    /// Nodes that have asked to join, each with the store id from its latest request. They wait to be admitted by
    /// <see cref="SetNodesAsync"/>.
    /// </summary>
    public IReadOnlyList<FormationNode> Joining => _formation.Joining;

    /// <summary>Which group owns which keys, as far as this node has heard. Valid once <see cref="Formed"/>
    /// completed.</summary>
    public RangeMap Ranges => _cluster.Ranges.Current;

    /// <summary>
    /// How many frames and messages were damaged, came from another cluster, or had no recipient here.
    /// </summary>
    public long RefusedMessages => _intake.Refused + Replicas.Sum(r => r.RefusedMessages);

    /// <summary>The number of messages that this node's replicas have sent to other nodes.</summary>
    public long SentMessages => _cluster.Links?.Appended ?? 0;

    /// <summary>By how much timeouts should grow, because this process has been running late. At least 1.</summary>
    public double Slowness => Liveness.SlownessAt(Now);

    /// <summary>Counts the work of this node's replicas.</summary>
    internal StoreCounters Counters { get; } = new();

    internal INetwork Network => _cluster.Network;

    /// <summary>Keeps a node out of the cluster if it runs on an outdated copy of its data directory.</summary>
    internal FolderGuard Folders { get; }

    /// <summary>Which other nodes are alive.</summary>
    internal NodeLiveness Liveness { get; }

    internal MissedJoins MissedJoins => _cluster.MissedJoins;

    internal SpaceGuard Space { get; }

    /// <summary>Is set before the node starts to work.</summary>
    internal IStateStorage States { get; private set; } = null!;

    internal ReplicaOptions ReplicaOptions => _options.Replica;

    internal ILogger Logger => _options.Logger;

    /// <summary>The load above which the controller may split a group.</summary>
    internal double SplitOperationsPerSecond =>
        _options.Controller?.Placement.SplitOperationsPerSecond ?? double.PositiveInfinity;

    /// <summary>Whether this node was removed from the cluster.</summary>
    public bool IsDismissed => _cluster.IsDismissed;

    /// <summary>Marks this node as removed; false if it already was.</summary>
    internal bool Dismiss() => _cluster.Dismiss();

    internal FaultPoints Faults => _options.Faults;

    /// <summary>False for a simulated node.</summary>
    internal bool HasRealCores => _options.Time is StoreClock;

    internal TimeSpan Now => _options.Time.GetElapsedTime(_startTimestamp);

    /// <summary>
    /// Opens the node's storage and starts joining the cluster. <see cref="Formed"/> can complete only if the host is
    /// already delivering frames and ticks.
    /// </summary>
    /// <param name="open">Opens the storage, which belongs to the node from then on; see
    /// <see cref="NodeStorage.OpenOwnedAsync"/>.</param>
    /// <exception cref="ArgumentException">The options are invalid; the message lists every problem. Nothing was
    /// opened.</exception>
    /// <exception cref="FormationException">The storage belongs to another node or another cluster.</exception>
    public static async Task<StoreNode> StartAsync(StoreNodeOptions options,
        Func<StorageContext, Task<INodeStorage>> open, INetwork network)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(open);
        IReadOnlyList<string> problems = options.Validate();
        if (problems.Count > 0) throw new ArgumentException(string.Join(" ", problems));
        var seeds = new SplitMix64(options.Seed ^ 0x5eed);
        bool isNewFolder = false;
        INodeStorage storage = await open(new StorageContext
        {
            Time = options.Time,
            Scheduler = options.Scheduler,
            NewStoreId = () =>
            {
                isNewFolder = true;
                return seeds.NextGuid();
            },
            LogSegmentBytes = options.LogSegmentBytes,
            Logger = options.Logger,
            Faults = options.Faults,
        });
        IStateStorage? states = null;
        try
        {
            var node = new StoreNode(options, MakePlan(options, storage.Formation), storage, network);
            node.States = states = await EngineChoice.OpenAsync(options, storage, node.Space.Memory);
            states.Engine?.CopyPace = node._replicas.CopyPace;
            node.Formed = node.WatchFormationAsync(isNewFolder);
            node._formation.Start();
            if (options.IsMeasured) node._metrics = new StoreMetrics(node, new(node.Name, options.Time, options.Seed));
            return node;
        }
        catch
        {
            if (states is not null) await states.CloseAsync();
            await storage.DisposeAsync();
            throw;
        }
    }

    /// <summary>Why this node has stopped taking part (it has an older copy of its directory, was expelled, has too
    /// little memory to start, or its engine has failed); null if it has not.</summary>
    public string? Refusal => Folders.Refusal ?? Space.Memory.Failure ?? States.Engine?.Failure?.Message;

    /// <summary>Why writes fail or will soon fail for lack of disk space or memory; null if there is room.</summary>
    public string? WhyShortOfSpace => Space.Problem ?? EngineLacksSpace ?? Space.Warning;

    internal bool HasWaitingElections => _replicas.Elections.IsCrowded;

    /// <summary>
    /// Ticks the node and its awake replicas, except those that the host ticks itself. The host calls this at least a
    /// few times per heartbeat interval, unless the node rests.
    /// </summary>
    public void Tick()
    {
        if (States.Engine?.Failure is { } failure) _replicas.StopRunning($"its engine failed: {failure.Message}");
        // Send no liveness frames, so that the other nodes treat this one as down.
        if (Refusal is not null) return;
        TimeSpan now = Now;
        bool hasFailed = Storage.Failure is not null;
        if (!hasFailed) Folders.Tick(now);
        if (_cluster.LivenessSender is not { } sender)
        {
            _formation.Tick(now);
            return;
        }
        _ownership.Tick(now);
        // After a storage failure, stay quiet so that the other nodes elect new leaders.
        if (!hasFailed) sender.Tick(now);
        Liveness.Tick(now);
        bool isTroubled = hasFailed || Storage.StalledFor >= _options.Replica.StallLimit || EngineHang is not null;
        _control?.Tick(now);
        if (!hasFailed) Space.Tick(now);
        if (!hasFailed) States.Tick(now);
        _replicas.Tick(now, isTroubled);
    }

    /// <summary>
    /// Lets a node whose groups are all silent rest until its next liveness frames are due. Call it after a tick.
    /// </summary>
    /// <returns>For how long the host may skip the node's ticks; zero if it may skip none.</returns>
    public TimeSpan Rest()
    {
        if (_cluster.LivenessSender is not { } sender || Refusal is not null || WhyShortOfSpace is not null)
            return TimeSpan.Zero;
        (TimeSpan asleepUntil, TimeSpan framesAt) = (_replicas.AsleepUntil, sender.NextAt);
        TimeSpan rest = Liveness.RestUntil(asleepUntil < framesAt ? asleepUntil : framesAt) - Now;
        return rest > TimeSpan.Zero ? rest : TimeSpan.Zero;
    }

    /// <summary>
    /// Sends the heartbeats and liveness frames that late ticks have missed. After ten election timeouts without a tick
    /// the host counts as blocked, and other nodes should lead. This may run beside a tick.
    /// </summary>
    internal void SendOverdueHeartbeats()
    {
        if (Refusal is not null || Storage.Failure is not null) return;
        if (Liveness.SinceLastTick(Now) > 10 * _options.Replica.ElectionTimeout) return;
        _cluster.LivenessSender?.SendIfOverdue(Now);
        _control?.Strain?.TellIfDue(Now);
        _replicas.TickOverdueLeaders();
    }

    /// <summary>Takes a frame from the network; the buffer may be reused on return. Damaged and foreign frames are
    /// counted and dropped.</summary>
    public void Receive(ReadOnlySpan<byte> frame)
    {
        if (FormationMessage.IsFormationFrame(frame)) _formation.Receive(frame);
        else if (_cluster.IfFormed is not { } record) _intake.ReceiveWhileWaiting(frame);
        else if (LivenessFrame.IsLivenessFrame(frame)) _intake.ReceiveLiveness(frame, record);
        else if (ControlFrame.IsControlFrame(frame)) _intake.ReceiveControl(frame, record);
        else _intake.Receive(frame, record);
    }

    /// <summary>
    /// Sets the cluster's nodes, which must include this one. From then on it exchanges messages only with them.
    /// Durable on return.
    /// </summary>
    public async Task SetNodesAsync(IReadOnlyList<FormationNode> nodes)
    {
        await RecordClusterAsync(nodes, Formation.Meta);
    }

    /// <summary>Like <see cref="SetNodesAsync"/>, and also records where the meta group is.</summary>
    internal Task RecordClusterAsync(IReadOnlyList<FormationNode> nodes, GroupDescriptor? metaGroup) =>
        _cluster.RecordNodesAsync(nodes, metaGroup);

    /// <summary>Records a group's descriptor, unless the known one is at least as new.</summary>
    public void Learn(GroupDescriptor descriptor)
    {
        // An empty replica does not know its range yet, and the meta group has none.
        if (!descriptor.IsUnknown && descriptor.Group != GroupId.Meta)
            _cluster.Ranges.Update(ranges => ranges.With(descriptor));
    }

    /// <summary>Records the cluster's <see cref="FeatureLevel"/>, unless a higher one is known.</summary>
    internal void LearnLevel(int level)
    {
        if (!_cluster.Ranges.Update(ranges => ranges.WithLevel(level))) return;
        // A silent leader would not notice the new level otherwise.
        foreach (Replica replica in Replicas) replica.Post(LevelInput.Instance);
    }

    /// <summary>Completes when <see cref="Ranges"/> is no longer <paramref name="seen"/>.</summary>
    public Task WaitForRangesAsync(RangeMap seen) => _cluster.Ranges.WaitForChangeAsync(seen);

    /// <summary>
    /// Reports to the controller sooner than usual. A host calls this while it waits to learn the cluster's feature
    /// level.
    /// </summary>
    public void ReportSoon() => NoteGroupChanged();

    public NodeStatus GetStatus()
    {
        StorageStatus storage = Storage.Status;
        string? problem = storage.Failure?.Message
            ?? (IsDismissed ? "it was removed from the cluster; stop it" : null)
            ?? Refusal ?? DescribeStall() ?? Space.Problem ?? EngineLacksSpace
            ?? States.Engine?.Damage?.Message
            ?? Replicas.Select(r => r.SnapshotProblem).FirstOrDefault(p => p is not null);
        return new NodeStatus(Name, IsUp: true, storage.LogBytes, storage.SnapshotFiles,
            Replicas.Sum(r => r.MemoryBytes), problem)
        {
            Health = new NodeHealth(typeof(StoreNode).Assembly.GetName().Version!.ToString(3))
            {
                DiskFreeBytes = Space.Disk.Budget?.FreeBytes,
                DiskReserveBytes = Space.Disk.Budget?.ReserveBytes,
                MemoryLimitBytes = Space.Memory.Budget?.LimitBytes,
                MemoryRoomBytes = Space.Memory.Budget?.RoomBytes,
                Engine = States.Engine?.Health(),
                Notice = Space.Warning ?? Space.Memory.CacheNotice,
                WhyOverloaded = Control?.Strain?.WhyOverloaded,
                WhySlow = Control?.Strain?.WhySlow,
                SlowestFlush = Storage.SlowestFlush,
                ClockOffset = TimeSpan.Zero,
                Work = (WorkProgress[])[.. Control?.Controller.Work ?? [], .. Counters.Work.All ?? []] is [_, ..] work ? work : null,
            },
            Events = Control?.Story?.Events,
        };
    }

    /// <summary>Stops the node as if its process had crashed; see <see cref="INodeStorage.CrashAsync"/>.</summary>
    public async Task CrashAsync()
    {
        _metrics?.Dispose();
        Space.Memory.Stop();
        StopReplicas("its node was killed");
        Task closing = States.CloseAsync();
        await Storage.CrashAsync();
        await closing;
    }

    public async ValueTask DisposeAsync()
    {
        _metrics?.Dispose();
        Space.Memory.Stop();
        StopReplicas("its node is stopping");
        await States.CloseAsync();
        await Storage.DisposeAsync();
    }

    internal void Send(NodeName to, in MessageAddress address, RaftMessage message)
    {
        if (Folders.SpeaksWith(to)) _cluster.Links!.Append(to, address, message);
    }

    internal void FlushLinks() => _cluster.Links!.FlushSoon(_options.Scheduler);

    /// <summary>
    /// This node's controller and agent; null if the controller is off or the cluster has not formed.
    /// </summary>
    internal NodeControl? Control => _control;

    /// <summary>
    /// The meta group as this node knows it; null if the controller is off or the cluster has not formed.
    /// </summary>
    public GroupDescriptor? KnownMetaGroup => _control?.Agent.Meta;

    /// <summary>A group's limits. The meta group has its own.</summary>
    internal StoreLimits LimitsOf(GroupId group) => group == GroupId.Meta ? MetaGroup.Limits : Formation.Limits;

    /// <summary>
    /// Serves an administrator's request if this node is the controller. Otherwise the reply names the node to ask.
    /// </summary>
    internal Task<GroupReply> AdministerAsync(Replica asked, GroupRequest request) => _control is { } control
        ? control.AdministerAsync(asked, request)
        : Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable));

    /// <summary>Called when a replica here gains or loses leadership, or its members or range change.</summary>
    internal void NoteGroupChanged() => _control?.NoteGroupChanged();

    internal ulong NextRandom() => _random.Next();

    private async Task WatchFormationAsync(bool isNewFolder)
    {
        bool wasMember = Storage.Formation is not null;
        FormationRecord record = await Folders.BeginAsync(await _formation.Formed, isNewFolder);
        lock (_lock)
        {
            // Only a controller collects the nodes' feature levels. Without a controller, the same program has set up
            // all nodes, so this node's level is also the cluster's.
            int level = _options.Controller is null ? _options.KnownLevel : -1;
            _cluster.BeginRanges(record, level);
            _replicas.FindOwnReplicas(record);
            _cluster.Begin(record);
            if (_options.Controller is { } controller)
                _control = new NodeControl(this, _options, controller, NextRandom(), wasMember);
        }
    }

    private static FormationPlan MakePlan(StoreNodeOptions options, ReadOnlyMemory<byte>? formation)
    {
        FormationRecord? record = formation is { } bytes ? FormationRecord.Decode(bytes) : null;
        // A node that joined follows the cluster's record, whatever its options say.
        if (options.Joins && record is not null) return record.Plan();
        IReadOnlyList<NodeName> nodes =
            options.JoinsIfFormed && record is not null ? record.Plan().Nodes : options.Nodes;
        IReadOnlyList<byte[]>? splitKeys = options.SplitKeys
            ?? (options.Groups is { } groups ? FormationPlan.EvenSplitKeys(groups) : null);
        if (splitKeys is null && record is not null)
            return new FormationPlan([.. nodes.Order()], record.Groups, record.Limits);
        return FormationPlan.Create(nodes, splitKeys ?? FormationPlan.EvenSplitKeys(StoreNodeOptions.DefaultGroups),
            options.Limits, options.ReplicationFactor);
    }
}
