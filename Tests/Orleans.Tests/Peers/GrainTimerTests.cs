using System.Collections.Concurrent;
using System.Diagnostics;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Runtime;
using Orleans.Runtime.Diagnostics;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the grain timers that drive replicas, with the events that Orleans publishes for timers.</summary>
public sealed class GrainTimerTests : IAsyncLifetime, IObserver<GrainTimerEvents.TimerEvent>
{
    private static readonly GroupId Busy = new(1);
    private static readonly GroupId Silent = new(4);

    private readonly RaftTestCluster _cluster = new();
    private readonly ConcurrentDictionary<IGrainTimer, Timer> _timers = new();
    private IDisposable? _subscription;

    public async Task InitializeAsync()
    {
        _subscription = GrainTimerEvents.AllEvents.Subscribe(this);
        await _cluster.InitializeAsync();
    }

    public async Task DisposeAsync()
    {
        SiloAddress[] silos = [.. RaftTestCluster.Names.Select(_cluster.AddressOf)];
        await _cluster.DisposeAsync();
        _subscription!.Dispose();
        Timer[] timers = [.. _timers.Values.Where(timer => silos.Contains(timer.Silo))];
        Assert.NotEmpty(timers);
        Assert.DoesNotContain(timers, timer => !timer.IsDisposed);
    }

    [Fact]
    public async Task A_grain_timer_drives_a_replica_and_pauses_while_its_group_is_silent()
    {
        Replica[] silent = [.. ReplicasOf(Silent)];
        // A group wakes briefly when something changes in the cluster, such as the feature level of all nodes.
        await RaftTestCluster.WaitAsync("a silent group is not ticked while one that is used is", async () =>
        {
            await RaftTestCluster.WaitAsync("the group is silent", () => silent.All(replica => replica.IsAsleep));
            long before = TicksOf(Silent);
            long busy = TicksOf(Busy);
            await RaftTestCluster.WaitAsync("a group that is used is ticked", async () =>
            {
                await _cluster.Store.PutAsync("!k"u8.ToArray(), "v"u8.ToArray());
                return TicksOf(Busy) >= busy + 150;
            });
            // Each replica may still have received one tick.
            return TicksOf(Silent) - before <= silent.Length;
        });

        long asleep = TicksOf(Silent);
        await RaftTestCluster.WaitAsync("a group that wakes is ticked again", async () =>
        {
            await _cluster.Store.PutAsync("~k"u8.ToArray(), "v"u8.ToArray());
            return TicksOf(Silent) >= asleep + 15;
        });
    }

    [Fact]
    public async Task The_leader_and_the_followers_of_a_used_group_skip_most_ticks()
    {
        TimeSpan period = new OrleansRaftOptions().TickPeriod;
        long began = Stopwatch.GetTimestamp();
        long[] earlier = TicksOnEachSilo(Busy);
        await RaftTestCluster.WaitAsync("each replica got ticks, but fewer than half of all", async () =>
        {
            await _cluster.Store.GetAsync("!k"u8.ToArray()); // Keeps the group awake without sending entries.
            long[] since = [.. TicksOnEachSilo(Busy).Zip(earlier, (now, then) => now - then)];
            return since.Min() >= 10 && 2 * since.Max() < Stopwatch.GetElapsedTime(began) / period;
        });
    }

    [Fact]
    public async Task A_second_activation_has_its_own_timer_and_the_timer_of_the_first_has_ended()
    {
        NodeName silo = RaftTestCluster.Names[0];
        StoreNode store = _cluster.NodeOf(silo).Store!;
        Timer first = TimersOf(Busy, silo).Single();
        // Simulate a second activation, which begins by opening the replica.
        Replica second = await store.OpenReplicaAsync(Busy, TaskScheduler.Default);
        await RaftTestCluster.WaitAsync("the first activation's timer is gone", () => first.IsDisposed);
        second.Stop("its grain was deactivated");
        await RaftTestCluster.WaitAsync("the silo activated the replica again, and its timer ticks",
            () => TimersOf(Busy, silo).Any(timer => timer != first && !timer.IsDisposed && timer.Ticks > 0));
        await RaftTestCluster.WaitAsync("it follows or leads",
            () => store.Find(Busy) is { StopReason: null, Leader: not null });
        Assert.Single(TimersOf(Busy, silo), timer => !timer.IsDisposed);
    }

    void IObserver<GrainTimerEvents.TimerEvent>.OnNext(GrainTimerEvents.TimerEvent value)
    {
        Timer timer = _timers.GetOrAdd(value.Timer, static (_, grain) => new Timer(grain.GrainId, grain.Address.SiloAddress!),
            value.GrainContext);
        if (value is GrainTimerEvents.TickStart) timer.CountTick();
        if (value is GrainTimerEvents.Disposed) timer.IsDisposed = true;
    }

    void IObserver<GrainTimerEvents.TimerEvent>.OnCompleted()
    {
    }

    void IObserver<GrainTimerEvents.TimerEvent>.OnError(Exception error)
    {
    }

    private IEnumerable<Replica> ReplicasOf(GroupId group) =>
        RaftTestCluster.Names.Select(silo => _cluster.NodeOf(silo).Store!.Find(group)!);

    private long TicksOf(GroupId group) => TicksOnEachSilo(group).Sum();

    private long[] TicksOnEachSilo(GroupId group) =>
        [.. RaftTestCluster.Names.Select(silo => TimersOf(group, silo).Sum(timer => timer.Ticks))];

    private Timer[] TimersOf(GroupId group, NodeName silo) => [.. _timers.Values
        .Where(timer => timer.Grain.Key.ToString() == $"{group}/{silo}" && timer.Silo.Equals(_cluster.AddressOf(silo)))];

    private sealed class Timer(GrainId grain, SiloAddress silo)
    {
        private long _ticks;

        public GrainId Grain { get; } = grain;

        public SiloAddress Silo { get; } = silo;

        public long Ticks => Interlocked.Read(ref _ticks);

        public bool IsDisposed { get; set; }

        public void CountTick() => Interlocked.Increment(ref _ticks);
    }
}
