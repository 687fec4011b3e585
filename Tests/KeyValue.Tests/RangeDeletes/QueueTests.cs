using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.KeyValue.Tests.Transactions;
using Orleans.Raft.KeyValue.Tests.Watches;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.RangeDeletes;

/// <summary>The ordered append, in a simulated cluster whose groups mix the engines.</summary>
public sealed class QueueTests
{
    private static readonly GroupId Child = new(9);

    private readonly StoreCluster _cluster = StoreCluster.Start(RangeStage.Mixed);

    [Fact]
    public void Queues_in_two_pieces_of_an_outdated_range_count_as_apart()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Controller = new ControllerOptions() });
        KvClient client = cluster.CreateClient();
        cluster.RunFor(Seconds(5));
        cluster.Put(client, "a", "1");
        byte[][] queues = ["a/"u8.ToArray(), "z/"u8.ToArray()];
        Assert.True(client.CanEnqueueTogether(queues));

        client.Learn(client.Ranges!.Groups[0] with { Group = new(9), Start = [(byte)'m'], End = [(byte)'n'], RangeVersion = 3 });

        Assert.False(client.CanEnqueueTogether(queues));
    }

    [Fact]
    public void A_reader_misses_no_row_of_many_writers_whose_replies_are_lost_while_the_queue_is_split_and_merged()
    {
        StoreQueue reader = new(_cluster.CreateClient(), "q/");
        List<QueueItem> followed = [];
        Running<bool> following = _cluster.Begin(async () =>
        {
            await foreach (QueueItem item in reader.FollowAsync())
            {
                followed.Add(item);
                if (followed.Count == 300) break;
            }
        });
        List<(long, string)> added = [];
        Running<bool>[] writers = [.. Enumerable.Range(0, 3).Select(writer => _cluster.Begin(async () =>
        {
            StoreQueue queue = new(LosingClient((ulong)writer), "q/");
            for (int i = 0; i < 100; i++)
            {
                long sequence = await queue.EnqueueAsync(Bytes.Of($"{writer}-{i}"));
                added.Add((sequence, $"{writer}-{i}"));
            }
        }))];
        _cluster.RunUntil(() => followed.Count >= 30, Seconds(60), "some rows are read");
        string key = Bytes.Text(reader.KeyOf(followed[20].Sequence).ToArray());
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(_cluster, First, key, Child).Status);
        _cluster.RunUntil(() => followed.Count >= 120, Seconds(60), "more rows are read");
        Assert.Equal(MergeOutcome.Taken, _cluster.Run(new MergeDrive(_cluster, new MergeId(1), Child, First).RunAsync));
        _cluster.RunUntil(() => following.HasEnded && writers.All(writer => writer.HasEnded), Seconds(120),
            "all is read");

        Assert.Equal(added.Order(), followed.Select(item => (item.Sequence, Bytes.Text(item.Value.ToArray()))));
        Assert.Equal(100, _cluster.Run(() => reader.TrimAsync(followed[99].Sequence)));
        Assert.Equal((200, 50),
            (_cluster.Run(() => reader.CountAsync()), _cluster.Run(() => reader.CountAsync(followed[249].Sequence))));
    }

    [Fact]
    public void An_append_never_overwrites_a_row_that_has_its_key()
    {
        KvClient client = _cluster.CreateClient();
        StoreQueue queue = new(client, "q/");
        long first = _cluster.Run(() => queue.EnqueueAsync(Bytes.Of("a")));
        _cluster.Run(() => client.PutAsync(queue.KeyOf(first + 2), Bytes.Of("foreign")));
        Assert.Equal(first + 3, _cluster.Run(() => queue.EnqueueAsync(Bytes.Of("b"))));
        Assert.Equal(3, _cluster.Count(client));
    }

    [Fact]
    public void A_split_above_the_next_row_and_a_prefix_above_the_limit_are_refused_with_their_cause()
    {
        KvClient client = _cluster.CreateClient();
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(_cluster, First, "q/5", Child).Status);
        Assert.Contains("Merge that group", Refusal("q/").Message);
        Assert.Equal("KeyTooLarge", Refusal(new string('q', 4090)).Code);
        Assert.Equal(0, _cluster.Count(client));

        KeyValueException Refusal(string prefix) => Assert.Throws<KeyValueArgumentException>(
            () => _cluster.Run(() => client.EnqueueAsync(Bytes.Of(prefix), default)));
    }

    [Fact]
    public void A_split_for_load_parts_two_busy_queues_and_leaves_each_its_end()
    {
        KvClient client = _cluster.CreateClient();
        for (int i = 0; i < 800; i++) _cluster.Run(() => client.EnqueueAsync(Bytes.Of($"q{i % 3 % 2}/"), default));
        Replica leader = _cluster.ReplicaOn(_cluster.LeaderOf(First)!.Value, First);
        Assert.Equal("q1/", Bytes.Text(_cluster.Run(leader.FindLoadSplitKeyAsync)!.Value.ToArray()));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("m")]
    [InlineData("b")]
    public void A_transaction_appends_its_rows_once_and_only_if_its_conditions_hold(string? splitKey)
    {
        if (splitKey is not null) Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(_cluster, First, splitKey, Child).Status);
        KvClient client = LosingClient(1);
        long version = 0;
        for (int i = 0; i < 10; i++)
        {
            Assert.False(Commit(client, version + 1, $"q/=lost{i}").Committed);
            version = Commit(client, version, $"q/={i}a", $"r/={i}", $"q/={i}b").Versions[0];
        }
        Assert.Equal(Enumerable.Range(0, 10).SelectMany(i => new[] { $"{i}a", $"{i}b" }), ValuesOf(client, "q/"));
        Assert.Equal(10, ValuesOf(client, "r/").Length);
    }

    [Fact]
    public void A_transaction_whose_queues_a_split_has_parted_writes_nothing()
    {
        KvClient client = _cluster.CreateClient();
        long version = Commit(client, 0, "q/=1", "r/=1").Versions[0];
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(_cluster, First, "r", Child).Status);
        Assert.Throws<QueuesApartException>(() => Commit(client, version, "q/=2", "r/=2"));
        Assert.False(client.CanEnqueueTogether([Bytes.Of("q/"), Bytes.Of("r/")]));
        Assert.True(Commit(client, version, "r/=3").Committed);
        Assert.Equal(["1", "1", "3"], ValuesOf(client, "q/").Concat(ValuesOf(client, "r/")));
    }

    /// <summary>Writes the keys "a" and "c" if "a" has a version, and appends each "prefix=value".</summary>
    private TransactionResult Commit(KvClient client, long version, params string[] appends)
    {
        StoreTransaction transaction = client.Transaction().RequireVersion("a", version).Put("a", "1").Put("c", "1");
        foreach (string[] append in appends.Select(text => text.Split('=')))
            transaction.Add(new(QueueKeys.Last(Bytes.Of(append[0])), Bytes.Of(append[1])) { Enqueues = true });
        return _cluster.Run(() => transaction.CommitAsync());
    }

    private string[] ValuesOf(KvClient client, string prefix) => _cluster.Run(async () =>
        await new StoreQueue(client, prefix).ReadAsync().Select(item => Bytes.Text(item.Value.ToArray())).ToArrayAsync());

    /// <summary>A client that loses every third reply.</summary>
    private KvClient LosingClient(ulong seed)
    {
        int replies = 0;
        var connection = new WrappedConnection(_cluster)
        {
            Handle = async (_, send) =>
                await send() is var reply && ++replies % 3 == 0 ? GroupReply.Of(GroupReplyStatus.Unknown) : reply,
        };
        return new KvClient(connection, _cluster.Time, _cluster.Scheduler, new() { Timeout = Seconds(60) }, seed);
    }
}
