using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Runs three nodes and four groups. The last node has little memory.</summary>
public sealed class FullMemoryTests
{
    private const long LimitBytes = 3 << 20;
    private static readonly NodeName Small = new("node-3");
    private static readonly string Value = new('v', 8 << 10);

    private readonly FakeHeap _heap = new() { LimitBytes = LimitBytes * 4 / 3 };
    private readonly StoreCluster _cluster;
    private readonly KvClient _client;

    public FullMemoryTests()
    {
        _cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Engine = StoreClusterOptions.InMemory,
            Groups = 4,
            Controller = new(),
            PerNode = options => options.Name == Small ? options with { Memory = new MemoryPool(_heap) } : options,
        });
        _cluster.RunFor(Seconds(3));
        _client = _cluster.CreateClient();
    }

    private NodeStatus Status => _cluster.Nodes[Small].GetStatus();

    [Fact]
    public void Writes_get_a_warning_and_then_a_refusal_and_deletes_make_room_without_further_writes()
    {
        int count = 0;
        for (; Status.Health!.Notice is null; count++) Put(count);
        Assert.Null(Status.Problem);
        Assert.Contains("its memory has room for only", Status.Health!.Notice);

        int warnedAt = count;
        count = Fill(count);
        Assert.InRange(warnedAt, count * 3 / 4, count * 9 / 10);
        Assert.InRange(Status.MemoryBytes, LimitBytes / 2, LimitBytes * 5 / 6);
        Assert.Contains("its memory is nearly full", Status.Problem);
        Assert.Equal((Value, null), (_cluster.Get(_client, KeyOf(0)), _cluster.Get(_client, KeyOf(count))));

        for (int i = 0; i < count; i++) _cluster.Run(() => _client.DeleteAsync(KeyOf(i)));
        _cluster.RunUntil(() => Status is { Problem: null, Health.Notice: null }, Seconds(5), "there is room");
        Put(0);
    }

    [Fact]
    public void A_range_delete_works_with_full_memory_and_makes_room()
    {
        Assert.Equal(Fill(), _cluster.Run(() => _client.DeleteRangeAsync(KeyRange.All)));
        _cluster.RunFor(Seconds(5));
        Assert.Equal((null, null), (Status.Problem, Status.Health!.Notice));
        Put(0);
    }

    [Fact]
    public void A_full_node_starts_again_and_catches_up_by_snapshots()
    {
        int count = Fill();
        _cluster.CrashNode(Small);
        _cluster.RunFor(Seconds(4));
        for (int i = 0; i < count; i++) _cluster.Put(_client, KeyOf(i), new string('w', Value.Length));
        foreach (Replica replica in _cluster.Nodes.Values.SelectMany(node => node.Replicas))
            _cluster.Run(() => replica.AskAsync<bool>(static asked => asked.Snapshots.Taking.TryTake()));
        _cluster.RunFor(Seconds(1));
        foreach (Replica replica in _cluster.Nodes.Values.SelectMany(node => node.Replicas))
            _cluster.Run(() => replica.AskAsync<bool>(static asked => asked.Snapshots.Taking.TryShortenLog()));

        _cluster.StartNode(Small);
        _cluster.RunFor(Seconds(10));

        for (uint group = 1; group <= 4; group++) _cluster.WaitForEqualReplicas(new GroupId(group));
        Assert.InRange(_cluster.Nodes[Small].Counters[StoreCount.SnapshotReceivedBytes], count * Value.Length, 1 << 30);
    }

    [Fact]
    public void A_replica_without_a_leader_does_not_keep_its_node_starting()
    {
        foreach (NodeName node in _cluster.Names) _cluster.CrashNode(node);
        _cluster.StartNode(Small);
        _cluster.StartNode(_cluster.Names[0]);
        _cluster.Network.Filter = (_, _, frame) => Replication.SnapshotTransferTests.Find<RaftMessage>(frame) is null;
        _cluster.RunFor(Seconds(10));
        Assert.True(_cluster.Nodes[Small].Space.Memory.IsStarting);

        _cluster.RunFor(Seconds(30));

        Assert.False(_cluster.Nodes[Small].Space.Memory.IsStarting);
    }

    [Fact]
    public void A_node_whose_data_no_longer_fits_says_how_much_it_needs_and_starts_with_that()
    {
        int count = Fill();
        _cluster.CrashNode(Small);
        _heap.LimitBytes = 1 << 20;
        _cluster.StartNode(Small);
        _cluster.RunUntil(() => _cluster.StartFailure.ContainsKey(Small), Seconds(5), "the start fails");
        Assert.Contains("need about 3 MiB of memory", _cluster.StartFailure[Small].Message);
        Assert.Contains("Give the process at least 9 MiB", _cluster.Nodes[Small].Refusal);

        _cluster.CrashNode(Small);
        _heap.LimitBytes = 9 << 20;
        _cluster.StartNode(Small);
        _cluster.RunFor(Seconds(3));
        Assert.Null(Status.Problem);
        Assert.InRange(Status.MemoryBytes, count * Value.Length, LimitBytes);
    }

    [Fact]
    public void Marked_transactions_draw_on_a_bounded_reserve()
    {
        Fill();
        _cluster.RunFor(Seconds(3));
        long before = Status.MemoryBytes;
        int count = 0;

        Assert.Throws<MemoryFullException>(() =>
        {
            for (; count < 1000; count++)
            {
                // The two keys lie in different groups.
                _cluster.Run(() => _client.Transaction().UseReserve().Put($"!r{count}", Value).Put($"~r{count}", "1")
                    .CommitAsync());
                _cluster.RunFor(Seconds(0.05));
                Assert.Throws<MemoryFullException>(() => _cluster.Put(_client, "ordinary", "1"));
            }
        });

        Assert.InRange(Status.MemoryBytes - before, LimitBytes / 20, LimitBytes / 12);
        Assert.Equal(("1", null), (_cluster.Get(_client, $"~r{count - 1}"), _cluster.Get(_client, $"~r{count}")));
    }

    [Fact]
    public void Memory_that_the_application_takes_and_frees_counts()
    {
        _heap.LastFullCollection = (1, LimitBytes);
        _cluster.RunFor(Seconds(1.5));
        Assert.Throws<MemoryFullException>(() => Put(0));

        _heap.LiveBytesAtNextCollection = 0;
        _cluster.RunUntil(() => Status.Problem is null, Seconds(30), "the heap is measured again");
        _cluster.RunFor(Seconds(0.1));
        Put(0);
    }

    [Fact]
    public void The_sessions_of_clients_that_have_left_make_room_without_further_writes()
    {
        string large = new('v', 100_000);
        _cluster.Put(_client, "A", large);
        // A session keeps the value of a mismatch until its client sends another write.
        Assert.Throws<MemoryFullException>(() =>
        {
            for (int i = 0; i < 100; i++)
            {
                KvClient client = _cluster.CreateClient();
                _cluster.Run(() => client.CompareAndSetAsync(Bytes.Of("A"), Bytes.Of("x"), Bytes.Of("y")));
                _cluster.RunFor(Seconds(0.1));
            }
        });

        _cluster.RunUntil(() => Status.Problem is null, Seconds(400), "the sessions have expired");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public void The_requests_of_all_groups_wait_within_one_share_and_small_ones_still_pass(int watches)
    {
        const int Limit = 10 << 20, ValueBytes = 200_000;
        StoreCluster cluster = StoreCluster.Start(
            new StoreClusterOptions { Nodes = 1, Groups = 32, Replica = new() { MemoryLimitBytes = Limit } });
        StoreNode node = cluster.Nodes.Values.Single();
        (Replica Leader, SessionId Session)[] groups =
            [.. node.Replicas.Select(leader => (leader, cluster.OpenSession(leader, 60_000)))];
        Replica last = groups[^1].Leader;
        var quiet = new WatchedRanges([KeyRange.Of((byte[])[.. last.Descriptor.Start, 2])]);
        KvClient client = cluster.CreateClient();
        cluster.Run(() => client.MarkAsync(KeyRange.All, default));
        long? now = WatchReply.Decode(cluster.Execute(last, Watch(after: null)).Answers.Span).UpTo;

        GroupReply[] replies = cluster.Run(async () =>
        {
            for (int i = 0; i < watches; i++) Assert.False(last.ExecuteAsync(Watch(now)).IsCompleted);
            Task<GroupReply>[] large = [.. groups.Select(group => Write(group, sequence: 1, ValueBytes))];
            Assert.InRange(node.Replicas.Sum(replica => replica.WaitingBytes), Limit / 10, (Limit / 10) + ValueBytes);
            Task<GroupReply>[] all = [.. large, Write(groups[^1], sequence: 1, bytes: 100)];
            await Tasks.AwaitAllAsync(all);
            return Array.ConvertAll(all, reply => reply.Result);
        });

        Assert.Equal((GroupReplyStatus.Busy, GroupReplyStatus.Answered), (replies[^2].Status, replies[^1].Status));
        Assert.Equal(GroupReplyStatus.Answered, cluster.Run(() => Write(groups[^1], sequence: 2, ValueBytes)).Status);

        GroupRequest Watch(long? after) => new(RequestKind.Watch, new WatchRequest(quiet, after).Encode());

        static Task<GroupReply> Write((Replica Leader, SessionId Session) group, ulong sequence, int bytes) =>
            group.Leader.ExecuteAsync(WriteOf(group.Session, sequence,
                Operation.Put(ColumnFamily.Default, [.. group.Leader.Descriptor.Start, 1], new byte[bytes])));
    }

    [Fact]
    public void The_logs_in_memory_stay_in_their_bound_although_the_data_is_much_larger()
    {
        const int BoundBytes = 256 << 10;
        StoreCluster cluster = StoreCluster.Start(
            new StoreClusterOptions { Groups = 4, Replica = new() { NodeLogBytes = BoundBytes } });
        KvClient client = cluster.CreateClient();

        for (int i = 0; i < 600; i++)
        {
            cluster.Put(client, KeyOf(i), Value);
            cluster.RunFor(Seconds(0.01));
            Assert.All(cluster.Nodes.Values, node => Assert.InRange(node.Replicas.Sum(r => r.LogBytes), 0, BoundBytes));
        }
    }

    [Fact]
    public void Deleted_data_leaves_the_log_and_the_disk_without_further_writes()
    {
        StoreCluster cluster = StoreCluster.Start(
            new StoreClusterOptions { Replica = new() { SnapshotLogBytes = 4 << 20 } });
        KvClient client = cluster.CreateClient();
        for (int i = 0; i < 200; i++) cluster.Put(client, KeyOf(i), Value);

        cluster.Run(() => Tasks.AwaitAllAsync(Enumerable.Range(0, 200).Select(i => client.DeleteAsync(KeyOf(i)))));
        cluster.RunFor(Seconds(1));

        Assert.All(cluster.Nodes.Values, node => Assert.InRange(
            node.Storage.Status.LiveBytes + node.Find(First)!.Snapshots.Taking.Space.SnapshotBytes, 0, 64 << 10));
    }

    private static string KeyOf(int number) => $"{"#A[z"[number % 4]}{number}";

    private void Put(int number)
    {
        _cluster.Put(_client, KeyOf(number), Value);
        _cluster.RunFor(Seconds(0.01));
    }

    /// <returns>How many keys there are.</returns>
    private int Fill(int count = 0)
    {
        MemoryFullException refusal = Assert.Throws<MemoryFullException>(() =>
        {
            for (; count < 1000; count++) Put(count);
        });
        Assert.StartsWith("The memory of node-3 is nearly full", refusal.Message);
        return count;
    }
}
