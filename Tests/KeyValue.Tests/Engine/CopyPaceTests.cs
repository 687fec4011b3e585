using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Copies of whole groups yield to a node's callers, but always end.</summary>
public sealed class CopyPaceTests
{
    private const int Mebibyte = 1 << 20, Seeds = 20;

    [Fact]
    public void A_copy_finds_the_rate_that_its_callers_bear()
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            var node = new ModelNode(seed, default);
            double bearable = node.Random.Next(10, 80) * Mebibyte;
            node.IsSlow = () => node.RecentBytesPerSecond > bearable;

            TimeSpan took = node.Copy((long)(30 * bearable));

            Assert.True(took < Seconds(60), $"With seed {seed}, a copy that could take 30 s took {took}.");
            Assert.True(node.SlowCalls < 0.25 * node.Calls, $"With seed {seed}, {node.SlowCalls} calls were slow.");
        }
    }

    [Fact]
    public void A_copy_without_callers_runs_at_full_speed()
    {
        var node = new ModelNode(seed: 1, default) { HasCallers = false };
        node.Run(Seconds(3));

        Assert.InRange(node.Copy(1000 * Mebibyte), default, Seconds(1000.0 * Mebibyte / ModelNode.FullSpeed));
    }

    [Fact]
    public void A_copy_for_which_a_replica_waits_runs_at_full_speed_beside_slow_calls()
    {
        var node = new ModelNode(seed: 1, default) { IsSlow = () => true };
        node.Hurry();

        Assert.InRange(node.Copy(400 * Mebibyte), default, Seconds(400.0 * Mebibyte / ModelNode.FullSpeed));
    }

    [Fact]
    public void A_delay_with_another_cause_slows_copies_only_for_a_while()
    {
        var node = new ModelNode(seed: 1, default) { IsSlow = () => true };

        node.Copy(400 * Mebibyte);

        Assert.True(node.RecentBytesPerSecond > 4 * CopyPace.MinBytesPerSecond);
    }

    [Fact]
    public void A_copy_keeps_its_schedule_however_slow_the_calls_are() => CopyBesideSlowCalls(default);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_split_is_copied_slowly_only_beside_callers(bool hasCallers)
    {
        EngineStage stage = StartFilled(nodes: 3, beforeFilling: _ => { });
        StoreCluster cluster = stage.Cluster;
        var child = new GroupId(2);
        Action step = hasCallers ? () => stage.Put("a", "v") : () => { };
        TimeSpan start = cluster.Time.Now;
        TimeUntil(cluster, step, () => cluster.Time.Now - start > Seconds(3));
        cluster.Begin(() => cluster.ReplicaOn(cluster.Leader()).SplitAsync(Bytes.Of("b"), child, rangeVersion: 1));

        // Followers see no callers, and must be slowed too.
        AssertPace(hasCallers, TimeUntil(cluster, step, () => cluster.Names.Any(IsCopied)));
        TimeUntil(cluster, step, () => cluster.Names.All(IsCopied));

        bool IsCopied(NodeName node) => cluster.Nodes[node].Find(child)?.Storage.Snapshot is not null;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_new_replica_is_copied_slowly_only_while_its_group_has_all_voters(bool hasAllVoters)
    {
        EngineStage stage = StartFilled(nodes: 4, beforeFilling: _ => { });
        StoreCluster cluster = stage.Cluster;
        NodeName leader = cluster.Leader(), added = cluster.Names[3];
        stage.CutLog(leader);
        if (!hasAllVoters) cluster.CrashNode(cluster.Names.First(node => node != leader));
        stage.Put("a", "v");
        cluster.RunFor(Seconds(2));

        AssertPace(hasAllVoters, TimeCopy(cluster, added, () => cluster.AddLearner(First, added)));
    }

    [Fact]
    public void A_voter_that_returns_gets_its_snapshot_at_full_speed()
    {
        NodeName behind = default;
        EngineStage stage = StartFilled(nodes: 3, cluster => cluster.Isolate(behind = cluster.Followers()[0]));
        stage.CutLog(stage.Cluster.Leader());

        AssertPace(isSlow: false, TimeCopy(stage.Cluster, behind, () => stage.Cluster.Network.Heal()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Copies_are_not_paced_while_a_node_stops_or_is_down(bool crashes)
    {
        StoreCluster cluster =
            StoreCluster.Start(new StoreClusterOptions { Controller = new() { SelfRepair = new() } });
        cluster.RunFor(Seconds(5));
        Assert.All(cluster.Nodes.Values, node => Assert.True(node.CopyRoomBytes > 0));

        if (crashes) cluster.CrashNode(cluster.Names[0]);
        else cluster.BeginStop(cluster.Names[0], Seconds(12));
        cluster.RunFor(Seconds(5));

        Assert.All(cluster.Nodes.Values, node => Assert.Equal(0, node.CopyRoomBytes));
    }

    internal static void CopyBesideSlowCalls(FaultPoints faults)
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            // The calls become ever slower, so that their latency never counts as usual.
            var node = new ModelNode(seed, faults) { IsSlow = () => true, SlowdownPerCall = 1.0005 };
            long bytes = (long)node.Random.Next(1, 2048) * Mebibyte;
            node.WrittenBytesPerCall = node.Random.Next(2) * node.Random.Next(100_000);

            TimeSpan took = node.Copy(bytes);

            double schedule = Math.Min(
                CopyPace.MaxCopyTime.TotalSeconds, ModelNode.RoomBytes / (200.0 * node.WrittenBytesPerCall));
            double allowed = Math.Max(schedule, bytes / ModelNode.FullSpeed) + 0.1;
            Assert.True(took.TotalSeconds <= allowed, $"With seed {seed}, the copy is late: {took} for {allowed} s.");
        }
    }

    /// <summary>The lowest rate takes 3 s for the 12 MB of this group.</summary>
    private static EngineStage StartFilled(int nodes, Action<StoreCluster> beforeFilling)
    {
        var stage = new EngineStage(nodes, change: options => options with { Replica = new ReplicaOptions() });
        beforeFilling(stage.Cluster);
        string value = new('x', 250_000);
        for (int row = 0; row < 48; row++) stage.Put($"k{row}", value);
        stage.Cluster.RunFor(Seconds(1));
        foreach (NodeName node in stage.Cluster.Names)
        {
            if (stage.Cluster.Nodes[node].Find(First)?.State.KeyCount > 0) stage.Checkpoint(node);
        }
        stage.Put("a", "v");
        return stage;
    }

    private static void AssertPace(bool isSlow, TimeSpan took) =>
        Assert.InRange(took.TotalSeconds, isSlow ? 1.2 : 0, isSlow ? 10 : 0.6);

    /// <summary>Times a snapshot of the first group, while its leader's node has callers of other groups.</summary>
    private static TimeSpan TimeCopy(StoreCluster cluster, NodeName target, Action begin)
    {
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        begin();
        return TimeUntil(cluster, () => leader.Host.CopyPace.NoteLatency(TimeSpan.FromMilliseconds(1), leader.Now),
            () => cluster.Nodes[target].Find(First)?.State.KeyCount > 0);
    }

    /// <summary>Takes a step every few milliseconds until a condition holds, and returns how long that took.</summary>
    private static TimeSpan TimeUntil(StoreCluster cluster, Action step, Func<bool> condition)
    {
        TimeSpan start = cluster.Time.Now;
        while (!condition())
        {
            Assert.True(cluster.Time.Now - start < Seconds(20), "The copy has not ended.");
            step();
            cluster.RunFor(TimeSpan.FromMilliseconds(5));
        }
        return cluster.Time.Now - start;
    }

    /// <summary>A node with 200 calls a second, which has run for a minute without a copy.</summary>
    private sealed class ModelNode
    {
        public const long RoomBytes = 64 * Mebibyte;
        public const double FullSpeed = 200.0 * Mebibyte;

        private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(5);

        private readonly CopyPace _pace;
        private TimeSpan _now;
        private double _slowMilliseconds = 50;

        public ModelNode(int seed, FaultPoints faults)
        {
            Random = new Random(seed);
            _pace = new CopyPace(TimeProvider.System, () => _now, () => RoomBytes, faults);
            Run(Seconds(60));
            Calls = 0;
        }

        public Random Random { get; }

        public bool HasCallers { get; init; } = true;

        public Func<bool> IsSlow { get; set; } = () => false;

        public double SlowdownPerCall { get; init; } = 1;

        public int WrittenBytesPerCall { get; set; }

        /// <summary>The rate of copying, averaged over about half a second.</summary>
        public double RecentBytesPerSecond { get; private set; }

        public int Calls { get; private set; }

        public int SlowCalls { get; private set; }

        public void Hurry() => _pace.Hurry();

        public void Run(TimeSpan time)
        {
            for (TimeSpan end = _now + time; _now < end;) Advance(copiedBytes: 0);
        }

        public TimeSpan Copy(long bytes)
        {
            CopyStart start = _pace.Begin();
            for (long done = 0; done < bytes;)
            {
                int copied = _pace.Allows(start, (double)done / bytes) ? Mebibyte : 0;
                if (copied > 0) _pace.NoteCopied(copied);
                done += copied;
                Advance(copied);
            }
            return _now - start.At;
        }

        private void Advance(int copiedBytes)
        {
            _now += Step;
            RecentBytesPerSecond += ((copiedBytes / Step.TotalSeconds) - RecentBytesPerSecond) / 100;
            if (!HasCallers) return;
            bool isSlow = IsSlow();
            (Calls, SlowCalls) = (Calls + 1, SlowCalls + (isSlow ? 1 : 0));
            _slowMilliseconds = Math.Min(_slowMilliseconds * SlowdownPerCall, 1e12);
            double milliseconds = isSlow ? _slowMilliseconds : 1 + (4 * Random.NextDouble());
            _pace.NoteLatency(TimeSpan.FromMilliseconds(milliseconds), _now);
            _pace.NoteWritten(WrittenBytesPerCall);
        }
    }
}
