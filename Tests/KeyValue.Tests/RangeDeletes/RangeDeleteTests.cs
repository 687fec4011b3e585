using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.KeyValue.Tests.Transactions;
using Orleans.Raft.KeyValue.Tests.Watches;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.RangeDeletes;

/// <summary>Range deletes and counts in a simulated cluster whose groups mix the engines.</summary>
public sealed class RangeDeleteTests
{
    private static readonly GroupId Second = new(2);

    private readonly FaultPoints _faults;

    public RangeDeleteTests()
    {
    }

    internal RangeDeleteTests(FaultPoints faults) => _faults = faults;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Deletes_counts_and_scans_without_values_agree_with_a_sorted_set(int seed)
    {
        var random = new Random(seed);
        StoreCluster cluster = StoreCluster.Start(RangeStage.Mixed with
        {
            Groups = 4,
            Limits = new StoreLimits { ScanPageBytes = 60 },
            Replica = new ReplicaOptions { SnapshotLogBytes = 2000 },
        });
        KvClient client = cluster.CreateClient(new KvClientOptions { MostListedRows = 4 });
        var model = new SortedSet<string>(StringComparer.Ordinal);
        string AnyKey() => $"{(char)random.Next('!', '~')}{random.Next(3)}";
        for (int step = 0; step < 120; step++)
        {
            string[] keys = [.. Enumerable.Range(0, 30).Select(_ => AnyKey()).Distinct()];
            cluster.Run(() => client.BatchAsync([.. keys.Select(key => new WriteOperation(Bytes.Of(key), [1, 2, 3]))]));
            model.UnionWith(keys);

            var range = KeyRange.Between(random.Next(5) == 0 ? "" : AnyKey(), random.Next(5) == 0 ? "" : AnyKey());
            string[] inside = [.. model.Where(key => range.Contains(Bytes.Of(key)))];
            Assert.Equal(inside.Length, cluster.Run(() => client.CountAsync(range)));
            var options = new ScanOptions(Limit: random.Next(40), Reverse: step % 3 == 0) { KeysOnly = true };
            Assert.Equal(
                (options.Reverse ? Enumerable.Reverse(inside) : inside).Take(options.Limit == 0 ? 999 : options.Limit),
                cluster.Scan(client, range, options).Select(row => Bytes.Text([.. row.Key.Span, .. row.Value.Span])));
            if (step % 2 == 0) continue;
            Assert.Equal(0, cluster.Run(() => client.DeleteRangeAsync(range, ColumnFamily.Lock)));
            Assert.Equal(inside.Length, cluster.Run(() => client.DeleteRangeAsync(range)));
            model.ExceptWith(inside);
        }
        for (uint group = 1; group <= 4; group++) RequireEqualReplicas(cluster, new GroupId(group));
    }

    [Theory]
    [InlineData("", "", "~orleans/ ~orleans/a/1 ~orleans/b/1")]
    [InlineData("~", "\u007f", "a ~orleans/ ~orleans/a/1 ~orleans/b/1")]
    [InlineData("~orleans", "~orleans0", "a ~orleans/ ~orleans/a/1 ~orleans/b/1 ~orleans0")]
    [InlineData("~orleans/a", "", "a ~orleans ~orleans/ ~orleans/a/1 ~orleans/b/1")]
    [InlineData("b", "~orleans/b", "a ~orleans/ ~orleans/a/1 ~orleans/b/1 ~orleans0")]
    [InlineData("~orleans/a/", "~orleans/a0", "a ~orleans ~orleans/ ~orleans/b/1 ~orleans0")]
    [InlineData("~orleans/", "~orleans0", "a ~orleans ~orleans0")]
    public void Reserved_keys_stay_unless_the_whole_range_lies_among_them(string start, string end, string left)
    {
        (StoreCluster cluster, KvClient client) = Start();
        foreach (string key in "a ~orleans ~orleans/ ~orleans/a/1 ~orleans/b/1 ~orleans0".Split(' ')) cluster.Put(client, key, "");
        Assert.Equal(6 - left.Split(' ').Length, cluster.Run(() => client.DeleteRangeAsync(KeyRange.Between(start, end))));
        Assert.Equal(left, string.Join(' ', cluster.Scan(client, KeyRange.All).Select(row => Bytes.Text(row.Key.Span))));
    }

    [Fact]
    public void Many_rows_take_one_entry_and_little_memory_and_stay_deleted_after_a_crash()
    {
        var stage = new EngineStage(nodes: 1);
        (StoreCluster cluster, KvClient client) = (stage.Cluster, stage.Client);
        cluster.Fill(client, "a", 5000);
        cluster.Fill(client, "b", 2000, life: Seconds(20));
        cluster.Fill(client, "c", 10, life: Seconds(20));
        stage.Checkpoint(stage.FirstNode);

        int entries = 0;
        KvClient deleter = cluster.Intercept((number, send) =>
        {
            entries = number;
            return send();
        });
        Assert.Equal(7000, cluster.Run(() => deleter.DeleteRangeAsync(KeyRange.Between("a", "c"))));
        Assert.Equal((1, 0), (entries, cluster.ReplicaOn(stage.FirstNode).State.Rows.OnDisk!.UnsavedBytes));
        stage.Put("b00001", "new");
        for (int round = 0; round < 2; round++)
        {
            stage.Restart(stage.FirstNode);
            Assert.Equal((11, 1), (cluster.Count(client), cluster.Count(client, "b")));
            if (round == 0) stage.Checkpoint(stage.FirstNode);
        }
        // The engine holds the rows, their deadlines, a header and its list of spaces.
        Assert.Equal(11 + 10 + 2, stage.EngineOn(stage.FirstNode).Count);
        cluster.RunFor(Seconds(40));
        Assert.Equal((1, "new"), (cluster.Count(client), cluster.Get(client, "b00001")));
    }

    [Fact]
    public void A_group_keeps_its_leader_while_its_disks_take_long_to_count_the_rows()
    {
        var stage = new EngineStage(nodes: 3);
        StoreCluster cluster = stage.Cluster;
        cluster.Fill(stage.Client, "a", 1500);
        KvClient client = cluster.CreateClient(new KvClientOptions { Timeout = Seconds(30) });
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        (Term term, TimeSpan start) = (leader.Status.Term, cluster.Time.Now);
        foreach (NodeName node in cluster.Names) cluster.EngineOf(node).Latency = () => cluster.Time.AfterAsync(Seconds(5));

        // The put changes what is counted.
        Running<bool> put = cluster.Begin(() => client.PutAsync("a-new", "1"));
        Assert.Equal(1501, cluster.DeletePrefix(client, "a"));
        Assert.True(put.Result);
        // The leader counts once, however often the client asks, and then the followers do.
        cluster.WaitForEqualReplicas();
        Assert.InRange(cluster.Time.Now - start, Seconds(10), Seconds(14));
        Assert.Equal((term, 0L), (leader.Status.Term, leader.State.KeyValueBytes));
    }

    [Theory]
    [InlineData("nothing")]
    [InlineData("split")]
    [InlineData("merge")]
    public void A_part_whose_reply_was_lost_does_not_delete_rows_that_were_written_after_it(string meanwhile)
    {
        (StoreCluster cluster, KvClient other) = Start(groups: 2);
        cluster.Fill(other, "x", 10);
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        KvClient client = cluster.Intercept(async (number, send) =>
        {
            GroupReply reply = await send();
            if (number > 1 || reply.Status != GroupReplyStatus.Answered) return reply;
            await released.Task;
            return GroupReply.Of(GroupReplyStatus.Unknown);
        });
        Running<long> delete = cluster.Begin(() => client.DeleteRangeAsync(KeyRange.Prefix("x")));
        cluster.RunFor(Seconds(1));
        Assert.Equal(0, cluster.Count(other));
        cluster.Fill(other, "x", 7);
        Change(cluster, meanwhile);
        released.SetResult();
        cluster.RunUntil(() => delete.HasEnded, Seconds(60), "the delete has ended");
        Assert.Equal((10, 7), (delete.Result, cluster.Count(other)));
    }

    [Theory]
    [InlineData("split")]
    [InlineData("merge")]
    public void A_range_delete_follows_keys_that_move_during_the_call(string meanwhile)
    {
        (StoreCluster cluster, KvClient other) = Start(groups: 2);
        cluster.Fill(other, "A", 5);
        cluster.Fill(other, "x", 10);
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        KvClient client = cluster.Intercept(async (number, send) =>
        {
            if (number == 2) await released.Task;
            return await send();
        });
        Running<long> delete = cluster.Begin(() => client.DeleteRangeAsync(KeyRange.All));
        cluster.RunFor(Seconds(1));
        cluster.Put(other, "A-later", "1");
        Change(cluster, meanwhile);
        released.SetResult();
        cluster.RunUntil(() => delete.HasEnded, Seconds(60), "the delete has ended");
        Assert.Equal((15, 1, "1"), (delete.Result, cluster.Count(other), cluster.Get(other, "A-later")));
    }

    [Fact]
    public void A_failure_says_whether_some_keys_are_gone()
    {
        (StoreCluster cluster, KvClient other) = Start(groups: 2);
        cluster.Fill(other, "A", 5);
        cluster.Fill(other, "x", 10);
        KvClient client = cluster.Intercept(
            (number, send) => number == 1 ? send() : Task.FromResult(GroupReply.Of(GroupReplyStatus.Busy)), seconds: 2);
        Assert.Contains("removed 5 keys", Assert.Throws<OutcomeUnknownException>(() => cluster.DeletePrefix(client, "")).Message);
        Assert.Throws<UnavailableException>(() => cluster.DeletePrefix(client, ""));
        Assert.Equal(10, cluster.Count(other));
    }

    [Fact]
    public void Many_range_deletes_of_one_group_can_run_at_once()
    {
        (StoreCluster cluster, KvClient client) = Start();
        cluster.Fill(client, "a", 300);
        Running<long>[] deletes = [.. Enumerable.Range(0, 30)
            .Select(tens => cluster.Begin(() => client.DeleteRangeAsync(KeyRange.Prefix($"a{tens:D4}"))))];
        cluster.RunUntil(() => deletes.All(delete => delete.HasEnded), Seconds(20), "all have ended");
        Assert.All(deletes, delete => Assert.Equal(10, delete.Result));
    }

    [Fact]
    public void A_range_delete_waits_for_a_transaction_that_has_locked_one_of_its_keys()
    {
        HeldCommit held = new HeldCommit(_faults, resolves: false).StopBefore(OperationKind.Finish,
            transaction => transaction.Put("A", "1").Put("n-new", "1"));
        StoreCluster cluster = held.Cluster;
        Running<long> delete = cluster.Begin(() => held.Other.DeleteRangeAsync(KeyRange.Between("m", "")));
        Running<long> count = cluster.Begin(() => held.Other.CountAsync(KeyRange.Prefix("n")));
        cluster.RunFor(Seconds(1));
        Assert.False(delete.HasEnded, "the range delete passed a lock");
        Assert.False(count.HasEnded);
        held.RequireRows("1 0 0");
        held.Release();
        Assert.Equal((3, 1), (delete.Result, cluster.Count(held.Other)));
    }

    [Fact]
    public void A_row_that_a_prepared_transaction_only_checks_is_not_deleted_either()
    {
        HeldCommit held = new HeldCommit(resolves: false).StopBefore(OperationKind.Decide,
            transaction => transaction.Put("A", "1").RequireValue("m", "0"));
        Assert.Contains(KvClient.KeysLocked,
            Assert.Throws<UnavailableException>(() => held.Cluster.DeletePrefix(held.Other, "m")).Message);
        Assert.True(held.Release().Committed);
        held.RequireRows("1 0 0");
    }

    [Fact]
    public void Watchers_get_each_key_of_a_small_delete_and_start_again_after_a_large_one()
    {
        (StoreCluster cluster, KvClient client) = Start();
        cluster.Fill(client, "a", 1000);
        cluster.Fill(client, "b", 1001);
        Observer[] watchers = [.. new[] { "a", "b0000", "c" }.Select(prefix => new Observer(cluster, client, KeyRange.Prefix(prefix)))];
        cluster.DeletePrefix(client, "a");
        cluster.DeletePrefix(client, "b");
        cluster.RunFor(Seconds(1));
        cluster.Put(client, "c", "1");
        cluster.RunFor(Seconds(1));
        Assert.True(watchers[1].Changes.Count == 2, "the watcher was not told of the delete");
        Assert.Equal([(1001, 1), (2, 2), (2, 1)], watchers.Select(watcher =>
            (watcher.Changes.Count, watcher.Changes.Count(change => change.Kind == ChangeKind.Start))));
        Assert.Equal(Enumerable.Range(0, 1000).Select(number => $"a{number:D5}"), watchers[0].Told);

        // A watch that resumes from before the delete starts again too, under any leader.
        foreach (NodeName node in cluster.Followers())
        {
            cluster.Run(() => cluster.TransferLeadershipAsync(First, node));
            var resumed = new Observer(cluster, client, KeyRange.Prefix("b0000"), watchers[1].Changes[0].Token);
            cluster.RunFor(Seconds(1));
            Assert.Equal(ChangeKind.Start, Assert.Single(resumed.Changes).Kind);
        }
    }

    private static void Change(StoreCluster cluster, string change)
    {
        if (change == "split")
            Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(cluster, Second, "x00005", new GroupId(9)).Status);
        if (change == "merge")
            Assert.Equal(MergeOutcome.Taken, cluster.Run(new MergeDrive(cluster, new MergeId(1), Second, First).RunAsync));
    }

    private static void RequireEqualReplicas(StoreCluster cluster, GroupId group)
    {
        cluster.WaitForEqualReplicas(group);
        Assert.Single(cluster.Names.Select(node => cluster.ReplicaOn(node, group).State)
            .Select(state => (state.KeyCount, state.KeyValueBytes, state.Digest())).Distinct());
    }

    private (StoreCluster Cluster, KvClient Client) Start(int groups = 1)
    {
        StoreCluster cluster = StoreCluster.Start(RangeStage.Mixed with { Groups = groups, Faults = _faults });
        return (cluster, cluster.CreateClient());
    }
}
