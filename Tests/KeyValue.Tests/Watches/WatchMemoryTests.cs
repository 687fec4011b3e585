using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Watches;

/// <summary>Tests that the memory for watches does not grow with the groups, the watchers or the changes.</summary>
public sealed class WatchMemoryTests
{
    private const long LimitBytes = 8 << 20;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_groups_of_a_node_keep_their_changes_within_one_share(ulong seed)
    {
        var heap = new FakeHeap { LimitBytes = 1 << 30 };
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = seed, Nodes = 1, Groups = 12, RandomOrder = true, Engine = _ => StoreEngine.Disk,
            Replica = new() { MemoryLimitBytes = LimitBytes },
            PerNode = options => options with { Memory = new MemoryPool(heap) },
        });
        KvClient client = cluster.CreateClient();
        var observer = new Observer(cluster, cluster.CreateClient(), KeyRange.All);
        var random = new Random((int)seed);
        List<Write> writes = [];
        for (uint round = 0; round < 4; round++)
        {
            // Each round has other busy groups.
            for (int i = 0, first = random.Next(0x21, 0x50); i < 100; i++)
            {
                (byte[] key, int bytes) = ([(byte)(first + random.Next(0x28)), (byte)'k'], random.Next(40_000));
                TransactionResult result =
                    cluster.Run(() => client.Transaction().Put(key, new byte[bytes]).CommitAsync());
                writes.Add(new Write(key, result.Versions[0], bytes));
                cluster.RunFor(Seconds(0.01));
            }
            byte[] middle = [writes[^1].Key[0], (byte)('a' + round)];
            Replica owner = cluster.Nodes.Values.Single().Replicas.Single(one => one.Descriptor.Contains(middle));
            Assert.Equal(SplitStatus.Split,
                cluster.Run(() => owner.SplitAsync(middle, new GroupId(20 + round))).Status);
            RequireKept(cluster, writes, LimitBytes / 8);
        }
        Assert.Equal((writes.Count, writes.Count + 1), (observer.Told.Length, observer.Changes.Count));

        heap.LastFullCollection = (1, heap.LimitBytes);
        RequireKept(cluster, writes, LimitBytes / 4 / 8);
    }

    [Fact]
    public void A_slow_caller_holds_few_replies_and_still_gets_every_change()
    {
        const int Groups = 40, ValueBytes = 1_000_000;
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Nodes = 1, Groups = Groups, Replica = new() { MemoryLimitBytes = 1 << 30 },
        });
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "1");
        WatchToken start = cluster.Run(() => client.MarkAsync(KeyRange.All, default));
        byte[][] keys = [.. cluster.Nodes.Values.Single().Replicas.Select(one => (byte[])[.. one.Descriptor.Start, 1])];
        foreach (byte[] key in keys) cluster.Run(() => client.PutAsync(key, new byte[ValueBytes]));
        var sender = new WatchSender(client, cluster.Time);
        var watcher = new Watcher(client, sender, KeyRange.All, start);
        IAsyncEnumerator<Change> changes = watcher.FollowAsync(default).GetAsyncEnumerator();

        HashSet<string> told = [];
        for (int i = 0; i < Groups; i++)
        {
            Assert.True(cluster.Run(() => changes.MoveNextAsync().AsTask()));
            Assert.Equal(ChangeKind.Put, changes.Current.Kind);
            Assert.True(told.Add(Convert.ToHexString(changes.Current.Key.Span)));
            cluster.RunFor(Seconds(0.1));
            Assert.InRange(sender.UnreadBytes, ValueBytes, WatchSender.MaxUnreadBytes + ValueBytes);
        }
        watcher.End();
        Assert.Equal(0, sender.UnreadBytes);
    }

    [Fact]
    public void A_busy_group_starves_no_other_group_of_a_client_without_room()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Nodes = 1, Groups = 2 });
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "!", "0");
        WatchToken start = cluster.Run(() => client.MarkAsync(KeyRange.All, default));
        var sender = new WatchSender(client, cluster.Time);
        sender.CountUnread(WatchSender.MaxUnreadBytes);
        IAsyncEnumerator<Change> changes =
            new Watcher(client, sender, KeyRange.All, start).FollowAsync(default).GetAsyncEnumerator();

        List<string> told = [];
        for (int i = 0; i < 10; i++)
        {
            cluster.Put(client, "!", $"{i}");
            if (i == 1) cluster.Put(client, "z", "once");
            Assert.True(cluster.Run(() => changes.MoveNextAsync().AsTask()));
            told.Add(changes.Current.KeyText);
            cluster.RunFor(Seconds(0.1));
        }

        Assert.Contains("z", told);
    }

    [Fact]
    public void A_watcher_follows_a_group_that_splits_after_its_reply_was_dropped()
    {
        const int Groups = 24, ValueBytes = 1_000_000;
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Nodes = 1, Groups = Groups, Replica = new() { MemoryLimitBytes = 1 << 30 },
        });
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "1");
        WatchToken start = cluster.Run(() => client.MarkAsync(KeyRange.All, default));
        Replica[] leaders = [.. cluster.Nodes.Values.Single().Replicas];
        HashSet<string> due = [];
        foreach (Replica leader in leaders) Put([.. leader.Descriptor.Start, 1], ValueBytes);
        IAsyncEnumerator<Change> changes = client.WatchAsync(KeyRange.All, start).GetAsyncEnumerator();
        TakeOne();
        // Every group answers meanwhile, and the client has no room for all replies.
        Assert.True(Groups * ValueBytes > WatchSender.MaxUnreadBytes + ValueBytes);
        cluster.RunFor(Seconds(0.1));

        uint child = 100;
        foreach (Replica leader in leaders)
        {
            byte[] middle = [.. leader.Descriptor.Start, 2];
            Assert.Equal(SplitStatus.Split, cluster.Run(() => leader.SplitAsync(middle, new GroupId(child++))).Status);
            // This write also makes the client learn of the split.
            Put(middle, bytes: 1);
        }

        while (due.Count > 0) TakeOne();

        void Put(byte[] key, int bytes)
        {
            cluster.Run(() => client.PutAsync(key, new byte[bytes]));
            due.Add(Convert.ToHexString(key));
        }

        void TakeOne()
        {
            Assert.True(cluster.Run(() => changes.MoveNextAsync().AsTask()));
            Assert.True(due.Remove(Convert.ToHexString(changes.Current.Key.Span)));
        }
    }

    [Fact]
    public void Waiting_watchers_leave_room_for_writes_and_share_one_copy_of_a_change()
    {
        StoreCluster cluster = StoreCluster.Start(
            new StoreClusterOptions { Nodes = 1, Replica = new() { MemoryLimitBytes = LimitBytes } });
        KvClient client = cluster.CreateClient();
        byte[] key = Bytes.Of("k");
        long version = cluster.Run(() => client.Transaction().Put(key, key).CommitAsync()).Versions[0];
        cluster.Run(() => client.MarkAsync(KeyRange.All, default));
        Replica leader = cluster.Nodes.Values.Single().Replicas.Single(one => one.Descriptor.Contains(key));
        var watch = new GroupRequest(
            RequestKind.Watch, new WatchRequest(new WatchedRanges([KeyRange.Of(key)]), version).Encode());

        GroupReply[] replies = cluster.Run(async () =>
        {
            Task<GroupReply>[] waiting = [.. Enumerable.Range(0, 5000).Select(_ => leader.ExecuteAsync(watch))];
            await client.PutAsync(key, new byte[100_000]);
            await Tasks.AwaitAllAsync(waiting);
            return waiting.Select(call => call.Result).ToArray();
        });

        GroupReply[] told = Array.FindAll(replies, reply => reply.Status != GroupReplyStatus.Busy);
        Assert.InRange(told.Length, 100, 1000);
        ReadOnlyMemory<byte> shared = Assert.Single(told.Select(reply => reply.Answers).Distinct());
        Assert.Equal(100_000, Assert.Single(WatchReply.Decode(shared.Span).Changes).Value!.Value.Length);
    }

    /// <summary>Asks for old changes, so it does not rely on the node's own count.</summary>
    private static void RequireKept(StoreCluster cluster, List<Write> writes, long shareBytes)
    {
        cluster.RunFor(Seconds(3));
        long kept = cluster.Nodes.Values.Single().Replicas.Sum(leader => writes
            .Where(write => leader.Descriptor.Contains(write.Key)).Reverse()
            .TakeWhile(write => IsKept(cluster, leader, write)).Sum(write => (long)write.Bytes));
        Assert.True(kept <= shareBytes, $"the groups keep {kept} bytes of changes, beyond their share of {shareBytes}");
        Assert.True(kept >= shareBytes / 4, $"the groups keep only {kept} bytes of changes");
    }

    private static bool IsKept(StoreCluster cluster, Replica leader, Write write)
    {
        var watch = new WatchRequest(new WatchedRanges([KeyRange.Of(write.Key)]), write.Version - 1);
        GroupReply reply = cluster.Execute(leader, new GroupRequest(RequestKind.Watch, watch.Encode()));
        return WatchReply.Decode(reply.Answers.Span).UpTo is not null;
    }

    private sealed record Write(byte[] Key, long Version, int Bytes);
}
