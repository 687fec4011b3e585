using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.RocksDb;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>A node whose engine or log does not answer.</summary>
public sealed class HangTests
{
    private static readonly GroupId Group = new(1);

    private readonly StoreCluster _cluster = StoreCluster.Start(new StoreClusterOptions { Engine = _ => StoreEngine.Disk });
    private readonly NodeName _leader;

    public HangTests()
    {
        // The group falls silent, so its leader has to be woken to step down.
        _cluster.RunFor(Seconds(30));
        _leader = _cluster.Leader(Group);
    }

    private StoreNode Node => _cluster.Nodes[_leader];

    private SimulatedRowEngine Engine => (SimulatedRowEngine)Node.States.Engine!.Engine;

    [Fact]
    public void A_node_whose_engine_hangs_gives_up_its_leaders_and_says_what_it_waits_for()
    {
        Engine.Wait = new EngineWait("a write to its rows", Seconds(29));
        _cluster.RunFor(Seconds(5));
        Assert.Equal((_leader, null), (_cluster.Leader(Group), Node.WhyHung));

        Engine.Wait = Engine.Wait with { Length = Seconds(30) };
        _cluster.RunUntil(() => _cluster.LeaderOf(Group) is { } other && other != _leader, Seconds(10), "another leads");
        Assert.Equal($"the engine of {_leader} has waited for a write to its rows for 30 s", Node.WhyHung);
        Assert.Equal(Node.WhyHung, Node.GetStatus().Problem);
        _cluster.Put(_cluster.CreateClient(), "a", "1");

        Engine.Wait = null;
        Assert.Null(Node.WhyHung);
    }

    [Fact]
    public void An_engine_that_waits_for_space_does_not_hang()
    {
        Engine.Wait = new EngineWait("room in its disk quota", Seconds(600)) { IsForSpace = true };
        _cluster.RunFor(Seconds(5));
        Assert.Equal((_leader, null), (_cluster.Leader(Group), Node.WhyHung));
        Assert.Contains("room in its disk quota", Node.WhyShortOfSpace);
    }

    [Fact]
    public void A_node_that_is_cut_off_does_not_hang()
    {
        _cluster.Isolate(_leader);
        _cluster.RunFor(Seconds(60));
        Assert.Null(Node.WhyHung);
    }

    [Fact]
    public void A_log_that_does_not_answer_for_half_a_minute_hangs()
    {
        _cluster.Disks[_leader].HangFlushes();
        _cluster.Put(_cluster.CreateClient(), "a", "1");
        _cluster.RunFor(Seconds(20));
        Assert.Null(Node.WhyHung);
        _cluster.RunFor(Seconds(11));
        Assert.Contains("has not answered a flush", Node.WhyHung);
    }

    [Fact]
    public void A_wait_is_counted_only_while_the_same_work_makes_no_progress()
    {
        var counter = new WaitCounter(Seconds(1));
        object first = new(), second = new();
        Assert.Equal([0, 1, 2, 0, 0, 0, 0],
            new[] { first, first, first, second, null, null, first }.Select(work => counter.Look(work).TotalSeconds));
    }
}
