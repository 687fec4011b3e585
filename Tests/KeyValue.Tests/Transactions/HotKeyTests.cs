using System.Text;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Transactions;

/// <summary>What the leaders count and sample of their writes' conflicts.</summary>
public sealed class HotKeyTests
{
    private readonly StoreCluster _cluster = StoreCluster.Start(
        new StoreClusterOptions { Groups = 2, PerNode = options => options with { IsMeasured = true } });

    private long Counted => _cluster.Nodes.Values.Sum(node => node.Counters[StoreCount.ConflictingWrites]);

    [Fact]
    public void A_conflict_is_blamed_on_the_key_whose_condition_has_failed_and_ends_with_its_window()
    {
        KvClient client = _cluster.CreateClient();
        _cluster.Put(client, "tickets", "200");
        for (int buyer = 0; buyer < 30; buyer++)
        {
            StoreTransaction sale = client.Transaction()
                .RequireVersion($"buyer/{buyer}", 0).RequireVersion("tickets", 0).Put($"buyer/{buyer}", "1");
            Assert.False(_cluster.Run(() => sale.CommitAsync()).Committed);
            _cluster.Put(client, "busy", "1");
            _cluster.Put(client, "busy", "2");
        }
        for (int i = 0; i < 10; i++)
            _cluster.Run(() => client.CompareAndSetAsync(Bytes.Of("seat"), Bytes.Of("free"), Bytes.Of("taken")));

        HotKeys hot = Ask(client);
        Assert.Equal((40, 4), (Counted, hot.Conflicts));
        Assert.Equal([("tickets", 3.0), ("seat", 1.0), ("busy", 0.0)],
            hot.Keys.Select(key => (Name(key), key.Conflicts)));
        Assert.Equal(6, hot.Keys[2].Writes, tolerance: 1.5);
        _cluster.RunFor(Seconds(HotKeys.Seconds));
        Assert.Empty(Ask(client).Keys);
    }

    [Fact]
    public void A_write_that_meets_a_lock_is_blamed_on_the_locked_key()
    {
        var released = new TaskCompletionSource();
        var connection = new WrappedConnection(_cluster);
        connection.Handle = async (_, send) =>
        {
            if (HeldCommit.Carries(connection.Requests[^1], OperationKind.Decide)) await released.Task;
            return await send();
        };
        var holder = new KvClient(connection, _cluster.Time, _cluster.Scheduler, new(), 1);
        _cluster.Begin(() => holder.Transaction().Put("A", "1").Put("z", "1").CommitAsync());
        _cluster.RunFor(Seconds(0.2));
        KvClient client = _cluster.CreateClient();
        for (int i = 0; i < 20; i++)
        {
            StoreTransaction late = client.Transaction().Put($"m{i}", "1").Put("z", "2");
            _cluster.Begin(() => late.CommitAsync());
        }

        HotKey blamed = Assert.Single(Ask(client).Keys, key => key.Conflicts > 0);
        Assert.Equal("z", Name(blamed));
        Assert.True(Counted >= 20, $"{Counted}");
    }

    [Fact]
    public void An_even_load_and_the_polling_of_silos_make_no_hot_key_and_no_conflict()
    {
        KvClient client = _cluster.CreateClient();
        _cluster.Run(() => Tasks.AwaitAllAsync(Enumerable.Range(0, 5000).Select(i => client.PutAsync($"k{i}", "1"))));
        for (int i = 0; i < 30; i++) _cluster.Get(client, "~orleans/backup/schedule");
        Assert.Empty(Ask(client).Keys);
        Assert.Equal(0, Counted);
    }

    [Fact]
    public void A_node_that_is_down_is_named()
    {
        KvClient client = _cluster.CreateClient();
        _cluster.CrashNode(_cluster.Names[1]);
        Assert.Equal([_cluster.Names[1]], Ask(client).Missing);
    }

    [Fact]
    public void The_answer_of_a_node_of_the_last_release_has_its_busy_keys()
    {
        const string Sample = """{"Count":50,"Latencies":[],"Keys":["aw==","aw==","aw==","aw==","aw=="]}""";
        const string Slice = $$"""
            "Milliseconds":2000,"Reads":{{Sample}},"Writes":{{Sample}}
            """;
        NodeActivity? told = System.Text.Json.JsonSerializer.Deserialize(
            $$"""{"Slices":[{"Start":0,{{Slice}}},{"Start":58000,{{Slice}}}],"Events":[]}""",
            ActivityJson.Default.NodeActivity);
        HotKey key = Assert.Single(HotKeys.Of([(new("old"), told)], DateTimeOffset.UnixEpoch.AddMinutes(1)).Keys);
        Assert.Equal(("k", 5, 5, 0), (Name(key), key.Reads, key.Writes, key.Conflicts));
    }

    [Fact]
    public void A_long_key_is_cut_between_two_characters()
    {
        var sampler = new OperationSampler(1);
        sampler.Add(Bytes.Of(new string('日', 100)));
        Assert.Equal(new string('日', 53), Encoding.UTF8.GetString(sampler.Describe(1).Keys[0]));
    }

    [Fact]
    public void Long_keys_with_the_same_start_are_counted_apart()
    {
        string start = new('u', 200);
        var sampler = new OperationSampler(1);
        for (int page = 0; page < 100; page++) sampler.Add(Bytes.Of($"{start}{page}"));
        for (int read = 0; read < 20; read++) sampler.Add(Bytes.Of($"{start}hot"));
        OperationSample reads = sampler.Describe(128);

        Assert.Equal((2, true), HottestOf(reads));
        Assert.Equal((12, true), HottestOf(reads with { Digests = null }));

        static (int Reads, bool IsCut) HottestOf(OperationSample reads)
        {
            var told = new NodeActivity([new(0, 2000, reads, new(0, [], []))], [], End: 2000);
            HotKey key = Assert.Single(HotKeys.Of([(new("node"), told)], DateTimeOffset.UnixEpoch).Keys);
            return ((int)Math.Round(key.Reads), key.IsCut);
        }
    }

    private static string Name(HotKey key) => Encoding.UTF8.GetString(key.Key.Span);

    /// <summary>Waits until the present slice has ended.</summary>
    private HotKeys Ask(KvClient client)
    {
        _cluster.RunFor(Seconds(2));
        return _cluster.Run(
            () => HotKeys.AskAsync(client, _cluster.Names.Select(name => (name, First)), _cluster.Time, default));
    }
}
