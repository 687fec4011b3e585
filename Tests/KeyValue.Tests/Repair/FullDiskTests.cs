using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Client;
using Orleans.Raft.KeyValue.Tests.Transactions;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Repair;

/// <summary>Runs three nodes and two groups. The node that leads neither group has a small disk.</summary>
public sealed class FullDiskTests
{
    private const long DiskBytes = 4 << 20;

    private static readonly NodeName Small = new("node-3");
    private static readonly string Value = new('v', 8 << 10);

    private readonly StoreCluster _cluster =
        new(new StoreClusterOptions { Groups = 2, Controller = new(), LogSegmentBytes = 1 << 20 });

    private readonly KvClient _client;

    public FullDiskTests()
    {
        _cluster.Disks[Small].TotalBytes = DiskBytes;
        foreach (NodeName node in _cluster.Names) _cluster.StartNode(node);
        _cluster.RunFor(Seconds(3));
        _client = _cluster.CreateClient();
    }

    [Fact]
    public void Writes_are_refused_before_the_disk_fills_up_and_deletes_free_space_again()
    {
        for (int round = 0; round < 2; round++)
        {
            int count = Fill();
            // An engine also needs room to merge its files.
            int parts = _cluster.Nodes[Small].States.Engine is null ? 3 : 4;
            Assert.InRange(count * Value.Length, DiskBytes / parts, DiskBytes / 2);
            Assert.Contains("nearly full", _cluster.Nodes[Small].GetStatus().Problem);
            Assert.Equal((Value, null), (_cluster.Get(_client, KeyOf(0)), _cluster.Get(_client, KeyOf(count))));
            for (int i = 0; i < count; i++) _cluster.Run(() => _client.DeleteAsync(KeyOf(i)));
            _cluster.RunUntil(() => _cluster.Nodes[Small].GetStatus().Problem is null, Seconds(5), "there is room");
        }
        Assert.NotEqual(Small, _cluster.Leader());
        Assert.Equal(0, _cluster.Disks[Small].WritesWithoutRoom);
    }

    [Fact]
    public void A_range_delete_works_on_a_full_disk_and_frees_space()
    {
        Assert.Equal(Fill(), _cluster.Run(() => _client.DeleteRangeAsync(KeyRange.All)));
        _cluster.RunUntil(() => _cluster.Nodes[Small].GetStatus().Problem is null, Seconds(5), "there is room");
        Assert.Equal(0, _cluster.Disks[Small].WritesWithoutRoom);
    }

    [Fact]
    public void Overwriting_little_data_never_fills_the_disk()
    {
        for (int i = 0; i < 2 * DiskBytes / Value.Length; i++) _cluster.Put(_client, KeyOf(i % 50), Value);
        Assert.Equal(0, _cluster.Disks[Small].WritesWithoutRoom);
    }

    [Fact]
    public void Only_commands_that_store_a_value_are_refused()
    {
        Fill();
        _cluster.Disks[Small].TotalBytes -= 512 << 10;
        _cluster.Run(async () =>
        {
            // The put and the delete are sent in one batch.
            Task put = _client.PutAsync("A", "1"), delete = _client.DeleteAsync(KeyOf(0));
            await Assert.ThrowsAsync<DiskFullException>(() => put);
            await delete;
        });
        Assert.Throws<DiskFullException>(
            () => _cluster.Run(() => _client.Transaction().Put("A", "1").Delete(KeyOf(1)).CommitAsync()));
        Assert.Equal(Value, _cluster.Get(_client, KeyOf(1)));
        _cluster.Run(() => _client.Transaction().Delete(KeyOf(1)).Delete(KeyOf(2)).CommitAsync());
        Assert.All(new[] { "A", KeyOf(0), KeyOf(1), KeyOf(2) }, key => Assert.Null(_cluster.Get(_client, key)));
    }

    [Fact]
    public void A_committed_transaction_applies_all_its_writes_even_if_a_disk_is_full()
    {
        HeldCommit held = new HeldCommit(resolves: false).StopBefore(OperationKind.Finish);
        foreach (StoreNode node in held.Cluster.Nodes.Values)
            node.Space.Shortages.Note(Small, SpaceState.Full, node.Now);
        Assert.True(held.Release().Committed);
        held.RequireRows("1 1 1");
        Assert.Throws<DiskFullException>(() => held.Cluster.Put(held.Other, "z", "2"));
    }

    [Fact]
    public void A_stopped_node_with_a_full_disk_does_not_block_writes()
    {
        Fill();
        _cluster.CrashNode(Small);
        _cluster.RunFor(Seconds(4));
        _cluster.Put(_client, "A", "1");
        Assert.Equal("1", _cluster.Get(_client, "A"));
    }

    [Fact]
    public void A_full_node_gets_no_replica()
    {
        ModelGroup group = new(new GroupDescriptor(First, [], [], 1, 1, [new(new(1), new("a"))]), new NodeName("a"));
        ModelNode[] nodes = [new(new("a")), new(new("b")) { Space = SpaceState.Full }, new(new("c"))];
        Decision decision = Assert.Single(PlacementController.Decide(new ClusterModel(nodes, [group]), new()));
        Assert.Equal("c", Assert.IsType<AddLearnerDecision>(decision).Node.Value);
    }

    [Fact]
    public void A_write_whose_answer_was_lost_is_not_reported_as_refused()
    {
        var connection = new WrappedConnection(_cluster);
        var client = new KvClient(connection, _cluster.Time, _cluster.Scheduler, new() { Timeout = Seconds(2) }, 1);
        _cluster.Put(client, "A", "1");
        connection.Handle = async (_, send) =>
        {
            GroupReply reply = await send();
            foreach (StoreNode node in _cluster.Nodes.Values)
                node.Space.Shortages.Note(Small, SpaceState.Full, node.Now);
            return reply.Reason is null ? GroupReply.Of(GroupReplyStatus.Unknown) : reply;
        };
        Assert.Throws<OutcomeUnknownException>(() => _cluster.Put(client, "A", "2"));
        Assert.Equal("2", _cluster.Get(_client, "A"));
    }

    [Fact]
    public void The_status_reports_disk_space_and_the_slowest_flush_of_the_last_minute()
    {
        _cluster.Disks[Small].HangFlushes();
        _cluster.Put(_client, "A", "1");
        _cluster.RunFor(Seconds(1));
        _cluster.Disks[Small].ReleaseFlushes();
        _cluster.RunFor(Seconds(55));
        NodeHealth health = _cluster.Nodes[Small].GetStatus().Health!;
        Assert.InRange(health.SlowestFlush!.Value, Seconds(0.9), Seconds(1.1));
        Assert.InRange(health.DiskFreeBytes!.Value, health.DiskReserveBytes!.Value, DiskBytes - 1);
        Assert.Equal(typeof(StoreNode).Assembly.GetName().Version!.ToString(3), health.Version);
        _cluster.RunFor(Seconds(6));
        Assert.Equal(TimeSpan.Zero, _cluster.Nodes[Small].GetStatus().Health!.SlowestFlush);
    }

    private static string KeyOf(int number) => $"{"Az"[number % 2]}{number}";

    /// <returns>How many keys were written.</returns>
    private int Fill()
    {
        int count = 0;
        DiskFullException refusal = Assert.Throws<DiskFullException>(() =>
        {
            for (; count < 1000; count++) _cluster.Put(_client, KeyOf(count), Value);
        });
        Assert.StartsWith("The disk of node-3 is nearly full", refusal.Message);
        return count;
    }
}
