using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Testing;

/// <content>Faults of a node other than crashes.</content>
internal sealed partial class StoreCluster
{
    private readonly Dictionary<NodeName, SimulatedEngine> _engines = [];

    /// <summary>The model with which a node keeps rows on its disk, if it does.</summary>
    public SimulatedEngine EngineOf(NodeName name) =>
        _engines.GetValueOrDefault(name) ?? (_engines[name] = new SimulatedEngine { Latency = EngineLatency });

    /// <summary>The <see cref="SimulatedEngine.Latency"/> of nodes that have not started yet.</summary>
    public Func<Task>? EngineLatency { get; set; }

    /// <summary>A node's own clocks; they outlive its crashes.</summary>
    public NodeClock ClockOf(NodeName name) => _clocks[name];

    /// <summary>The scheduler of a node that is up or starting.</summary>
    public NodeScheduler SchedulerOf(NodeName name) => _lives[name].Lane;

    internal NodeLife LifeOf(NodeName name) => _lives[name];

    /// <summary>Whether any process of the node is paused.</summary>
    public bool IsPaused(NodeName name) => LivesOf(name).Any(life => life.Lane.IsPaused);

    private IEnumerable<NodeLife> LivesOf(NodeName name) =>
        new[] { _lives.GetValueOrDefault(name), _earlier.GetValueOrDefault(name) }.OfType<NodeLife>();

    /// <summary>
    /// The earlier of two processes that have opened a node's storage; null if no such process is running.
    /// </summary>
    public StoreNode? EarlierOf(NodeName name) => _earlier.GetValueOrDefault(name)?.Node;

    /// <summary>
    /// Opens a node's storage again in a second process with its own clock, as happens when the node is presumed dead.
    /// The first process runs on, paused or not, until <see cref="StopEarlier"/>; only fencing stops its work. Lookups
    /// by name now find the second process, but half of the clients' calls reach the first. Only for databases, since a
    /// disk is locked.
    /// </summary>
    /// <param name="following">
    /// Nodes that keep sending to the first process until <see cref="SimulatedNetwork.Guide"/> is called.
    /// </param>
    /// <param name="isParted">
    /// Whether those nodes hear only the first process until then, and all other nodes only the second.
    /// </param>
    public void StartElsewhere(NodeName name, HashSet<NodeName> following, bool isParted)
    {
        NodeLife life = _lives[name];
        if (life.Node is null || !_earlier.TryAdd(name, life))
            throw new InvalidOperationException($"{name} is not up, or its storage is already open twice.");
        _lives.Remove(name);
        Nodes.Remove(name);
        _up = null;
        Network.KeepEarlier(name, following, isParted);
        _clocks[name] = new NodeClock(Time, life.Lane);
        StartNode(name);
    }

    /// <summary>Ends the earlier of a node's two processes; does nothing if there is none.</summary>
    public void StopEarlier(NodeName name)
    {
        if (!_earlier.Remove(name, out NodeLife? life)) return;
        Network.DetachEarlier(name);
        End(life);
    }

    /// <summary>
    /// Pauses a node's process, as SIGSTOP does. Its tasks do not run and its timers do not fire. Frames, requests and
    /// disk completions wait. Its clock keeps running. Does nothing if the node is down.
    /// </summary>
    public void Pause(NodeName name)
    {
        if (_lives.TryGetValue(name, out NodeLife? life)) life.Lane.Pause();
    }

    /// <summary>
    /// Tells all other nodes that their connections from a node have closed, as the system does for a killed process.
    /// </summary>
    public void CloseConnections(NodeName name)
    {
        foreach (StoreNode other in Nodes.Values)
            if (other.Name != name) other.Liveness.NoteDisconnected(name);
    }

    /// <summary>Lets a paused node go on; does nothing if it is not paused.</summary>
    public void Resume(NodeName name)
    {
        if (!IsPaused(name)) return;
        foreach (NodeLife life in LivesOf(name)) life.Lane.Resume();
        Network.Release(name);
    }

    /// <summary>
    /// Opens a second instance of a live replica. Both get ticks and frames, and callers find the older one, until
    /// fencing stops it or <paramref name="overlap"/> has passed. Then the node uses the younger. Never completes if
    /// the node crashes meanwhile. Throws <see cref="ReplicaRefusedException"/> if the replica was or is being removed.
    /// </summary>
    /// <param name="overlap">The default is one second.</param>
    public Task<(Replica Old, Replica New)> OpenSecondInstanceAsync(
        NodeName name, GroupId group, TimeSpan? overlap = null)
    {
        NodeLife life = _lives[name];
        StoreNode node = Nodes[name];
        return life.Lane.Start(async () =>
        {
            // A replica that leaves its group can still be found while its data is deleted.
            OwnReplica own = node.FindOwn(group)
                ?? throw new ReplicaRefusedException($"{name} has no replica of {group}, or not any more.");
            Replica older = node.Find(group)
                ?? throw new InvalidOperationException($"{name} has not opened its replica of {group} yet.");
            Replica younger = await Replica.OpenAsync(node, own, life.Lane);
            life.SecondInstances.Add(younger);
            TimeSpan end = Time.Now + (overlap ?? TimeSpan.FromSeconds(1));
            while (older.StopReason is null && Time.Now < end) await Time.AfterAsync(TickPeriod);
            life.SecondInstances.Remove(younger);
            node.Adopt(younger);
            return (older, younger);
        });
    }

    /// <summary>Replaces the disk of a node that is down with an empty disk.</summary>
    public void LoseDisk(NodeName name) => MakeMedium(name);

    /// <summary>A node's disk or database.</summary>
    public ISimulatedMedium MediumOf(NodeName name) => Disks.TryGetValue(name, out SimulatedDisk? disk)
        ? disk
        : Databases[name];

    private void MakeMedium(NodeName name)
    {
        int seed = _random.Next();
        if (_options.Storage == SimulatedStorage.Disks) Disks[name] = new SimulatedDisk(seed);
        else
        {
            Databases[name] = new SimulatedDatabase(seed, Time, Scheduler)
            {
                Description = $"the database of {name}",
            };
        }
    }

    /// <summary>Asks the leader of a group to hand over to the replica on another node.</summary>
    public async Task<TransferStatus> TransferLeadershipAsync(GroupId group, NodeName to) =>
        LeaderOf(group) is { } leader && !IsPaused(leader) && Nodes[leader].Find(group) is { } replica
            ? await replica.TransferLeadershipAsync(to)
            : TransferStatus.NotLeader;
}
