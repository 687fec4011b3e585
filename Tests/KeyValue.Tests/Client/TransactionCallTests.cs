using Orleans.Raft.Core;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Client;

/// <summary>Versions and transactions through the client, on a whole simulated cluster.</summary>
public sealed class TransactionCallTests
{
    [Fact]
    public void Callers_that_read_compute_and_write_lose_none_of_each_others_writes()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Client = new KvClientOptions { Timeout = Seconds(60) },
        });
        cluster.ClientLoss = 0.05;
        KvClient[] clients = [.. Enumerable.Range(0, 8).Select(_ => cluster.CreateClient())];
        Running<bool>[] work = [.. clients.Select(client => cluster.Begin(async () =>
        {
            for (int i = 0; i < 20; i++)
            {
                await client.TransactAsync(async t =>
                    t.Put("count", $"{int.Parse((await t.ReadAsync("count"))?.Text ?? "0") + 1}"));
            }
        }))];
        cluster.RunUntil(() => work.All(w => w.HasEnded), Seconds(600), "all have counted");
        Assert.All(work, w => Assert.True(w.Result));
        Assert.Equal("160", cluster.Get(clients[0], "count"));
        cluster.WaitForEqualReplicas();
        Assert.Single(cluster.Names.Select(name => cluster.Run(() => cluster.ReplicaOn(name).DigestAsync())).Distinct());
    }

    [Fact]
    public void A_row_is_read_with_its_version_and_the_time_that_it_has_left()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        WriteResult taken = cluster.Run(() => client.PutAsync("lock", "me", ifVersion: 0, TimeSpan.FromSeconds(30)));
        VersionedValue row = cluster.Run(() => client.ReadAsync("lock"))!;
        Assert.Equal((true, row.Version), (taken.Applied, taken.Version));
        Assert.Equal("me", row.Text);
        Assert.InRange(row.TimeLeft!.Value, Seconds(29.8), Seconds(30));
        Assert.Equal(new WriteResult(false, row.Version), cluster.Run(() => client.PutAsync("lock", "you", ifVersion: 0)));
        Assert.Null(cluster.Run(() => client.ReadAsync("none")));
        cluster.Run(() => client.BatchAsync([new WriteOperation(Bytes.Of("a"), Bytes.Of("1")) { TimeToLive = Seconds(5) }]));
        Assert.InRange(cluster.Run(() => client.ReadAsync("a"))!.TimeLeft!.Value, Seconds(4.8), Seconds(5));
    }

    [Fact]
    public void Invalid_transactions_are_refused_and_change_nothing()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "1");
        (StoreTransaction Transaction, string Code)[] refused =
        [
            (client.Transaction(), "BadArgument"),
            (client.Transaction().Put("a", "2").Put(new string('k', 5000), ""), "KeyTooLarge"),
            (client.Transaction().Put("a", "2").RequireAbsent(""), "EmptyKey"),
            (client.Transaction().Put("a", "2").RequireValue("b", new string('v', (1 << 20) + 1)), "ValueTooLarge"),
            (client.Transaction().Put("a", "2").Put("b", new string('v', 1 << 20)).Put("c", new string('v', 1 << 20))
                .Put("d", new string('v', 1 << 20)).Put("e", new string('v', 1 << 20)), "BatchTooLarge"),
        ];
        foreach ((StoreTransaction transaction, string code) in refused)
            Assert.Equal(code, Assert.Throws<KeyValueArgumentException>(() => cluster.Run(() => transaction.CommitAsync())).Code);
        Assert.Equal("1", cluster.Get(client, "a"));
        StoreTransaction large = client.Transaction();
        for (int i = 0; i < 10_000; i++) large.RequireAbsent($"k{i}").Put($"k{i}", "1");
        Assert.Equal(10_000, cluster.Run(() => large.CommitAsync()).Versions.Count);
        Assert.False(cluster.Run(() => large.CommitAsync()).Committed);
    }

    [Fact]
    public void A_transaction_whose_group_was_split_between_its_keys_commits_in_both_groups()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "1");
        Ranges.SplitClusterTests.Split(cluster, First, "m", new(2));
        Assert.True(cluster.Run(() => client.Transaction().Put("a", "2").Put("z", "2").CommitAsync()).Committed);
        Assert.Equal(("2", "2"), (cluster.Get(client, "a"), cluster.Get(client, "z")));
    }

    [Fact]
    public void A_cluster_that_has_just_formed_commits_transactions_at_once()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Controller = new ControllerOptions() });
        KvClient client = cluster.CreateClient();
        TimeSpan before = cluster.Time.Now;
        Assert.True(cluster.Run(() => client.Transaction().Put("a", "1").CommitAsync()).Committed);
        Assert.InRange(cluster.Time.Now - before, TimeSpan.Zero, Seconds(3));
        // A group that gets no requests falls silent and stays silent.
        cluster.RunFor(Seconds(5));
        Assert.All(cluster.Names, name => Assert.True(cluster.ReplicaOn(name).IsAsleep));
    }

    [Fact]
    public void Only_the_question_for_the_formats_waits_until_the_client_knows_the_feature_level()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = 2 });
        StoreRoutes routes = cluster.Run(() => cluster.GetRoutesAsync().AsTask())!;
        var connection = new WrappedConnection(cluster)
        {
            Routes = () => Task.FromResult<StoreRoutes?>(routes with { Ranges = new RangeMap(routes.Ranges.Groups) }),
        };
        var client = new KvClient(connection, cluster.Time, cluster.Scheduler, new KvClientOptions(), seed: 1);
        Assert.True(cluster.Run(() => client.Transaction().Put("A", "x").Put("z", "y").CommitAsync()).Committed);
        Assert.Equal("x", cluster.Run(() => client.ReadAsync("A"))!.Text);
        cluster.Run(() => client.BatchAsync(client.Transaction().Delete("A").Delete("z").Writes));
        Assert.Equal(0, cluster.Run(() => client.CountAsync(KeyRange.All)));
        Assert.Throws<UnavailableException>(() => cluster.Run(() => client.GetFormatsAsync()));
    }

    [Fact]
    public void Only_new_commands_are_refused_until_all_nodes_support_them()
    {
        var old = new HashSet<NodeName> { new("node-2"), new("node-3") };
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Controller = new ControllerOptions(),
            PerNode = options => options with { KnownLevel = old.Contains(options.Name) ? 0 : options.KnownLevel },
        });
        KvClient client = cluster.CreateClient();
        cluster.RunFor(Seconds(5));
        while (old.Count > 0)
        {
            cluster.Put(client, "a", $"{old.Count}");
            // The leader answers Busy until the deadline.
            Assert.Throws<UnavailableException>(() => cluster.Run(() => client.PutAsync("a", "x", Seconds(60))));
            Assert.Equal($"{old.Count}", cluster.Get(client, "a"));
            Assert.All(cluster.Nodes.Values, node => Assert.Equal(FeatureLevel.First, node.Find(First)!.State.Level));
            NodeName next = old.First();
            old.Remove(next);
            cluster.CrashNode(next);
            cluster.StartNode(next);
            cluster.RunFor(Seconds(10));
        }
        Assert.Equal(1, cluster.Run(() => client.ReadAsync("a"))!.Version);
        Assert.True(cluster.Run(() => client.PutAsync("a", "x", ifVersion: 1)).Applied);
        // The feature level survives a restart, even without a controller to announce it.
        foreach (NodeName name in cluster.Names) cluster.CrashNode(name, CrashLoss.Everything);
        foreach (NodeName name in cluster.Names) cluster.StartNode(name);
        cluster.WaitForLeader();
        Assert.Equal(2, cluster.Run(() => client.ReadAsync("a"))!.Version);
    }
}
