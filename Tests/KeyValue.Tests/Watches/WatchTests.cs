using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Watches;

/// <summary>Tests that watchers receive every change exactly once, whatever happens to the groups.</summary>
public sealed class WatchTests
{
    private static readonly GroupId Second = new(2);
    private static readonly string[] Keys = ["a", "f", "m", "s", "z"];

    [Fact]
    public void A_watcher_gets_the_changes_in_its_range_since_it_started()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "b", "0");
        var observer = new Observer(cluster, client, KeyRange.Between("b", "d"));
        Assert.Equal((ChangeKind.Start, 0), (observer.Changes[0].Kind, observer.Changes[0].Version));
        cluster.Put(client, "b", "1");
        cluster.Put(client, "a", "1");
        cluster.Put(client, "d", "1");
        cluster.Run(() => client.PutAsync(Bytes.Of("c"), Bytes.Of("1"), ColumnFamily.Lock));
        cluster.Run(() => client.AppendAsync(Bytes.Of("b"), Bytes.Of("2")));
        Assert.False(cluster.Run(() => client.CompareAndSetAsync(Bytes.Of("b"), Bytes.Of("x"), Bytes.Of("y"))).Applied);
        cluster.Run(() => client.DeleteAsync(Bytes.Of("c")));
        cluster.Run(() => client.Transaction().Put("c", "1").Put("bb", "2").Put("c", "3", Seconds(1)).CommitAsync());
        cluster.Run(() => client.DeleteAsync(Bytes.Of("b")));
        cluster.RunFor(Seconds(1.5));
        observer.Stop(cluster);
        Assert.Equal(["b=1", "b=12", "bb=2", "c=3", "b", "c"], observer.Told);
        long[] versions = [.. observer.Changes.Select(change => change.Version)];
        Assert.Equal(versions.Order(), versions);
        Assert.Equal(versions[3], versions[4]);
    }

    [Fact]
    public void A_change_is_reported_within_a_few_milliseconds()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        var observer = new Observer(cluster, client, KeyRange.All);
        cluster.RunFor(Seconds(10));
        for (int i = 0; i < 20; i++)
        {
            cluster.Put(client, "a", $"{i}");
            TimeSpan acknowledged = cluster.Time.Now;
            cluster.RunUntil(() => observer.Changes.Count == i + 2, Seconds(1), "the change was told");
            Assert.InRange(cluster.Time.Now - acknowledged, TimeSpan.Zero, TimeSpan.FromMilliseconds(5));
            cluster.RunFor(Seconds(0.1));
        }
    }

    [Fact]
    public void A_group_that_is_only_watched_falls_silent()
    {
        StoreCluster cluster = StoreCluster.Start();
        var observer = new Observer(cluster, cluster.CreateClient(), KeyRange.All);
        cluster.RunUntil(() => cluster.Names.All(name => cluster.ReplicaOn(name).IsAsleep), Seconds(5), "the group is silent");
        for (int i = 0; i < 50; i++)
        {
            cluster.RunFor(Seconds(0.1));
            Assert.All(cluster.Names, name => Assert.True(cluster.ReplicaOn(name).IsAsleep));
        }
        KvClient writer = cluster.CreateClient();
        cluster.Put(writer, "a", "1");
        cluster.RunFor(Seconds(0.1));
        Assert.Equal(["a=1"], observer.Told);
    }

    [Fact]
    public void A_silent_group_that_is_watched_reports_its_members_as_healthy()
    {
        StoreCluster cluster = StoreCluster.Start();
        _ = new Observer(cluster, cluster.CreateClient(), KeyRange.All);
        cluster.RunFor(Seconds(10));
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        Assert.True(leader.IsAsleep);
        Assert.Equal(2, leader.Report!.Members.Count(member => member.IsCaughtUp && member.SilentFor < Seconds(1)));
    }

    [Fact]
    public void A_watcher_follows_splits_and_merges() => FollowSplitsAndMerges(default);

    /// <summary>Throws if a check fails. The tests of deliberate bugs also run this scenario.</summary>
    internal static void FollowSplitsAndMerges(FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Faults = faults });
        var all = new Observer(cluster, cluster.CreateClient(), KeyRange.All);
        var upper = new Observer(cluster, cluster.CreateClient(), KeyRange.Between("n", ""));
        Writers writers = Writers.Start(cluster);
        for (uint i = 1; i <= 3; i++)
        {
            var child = new GroupId(i + 1);
            cluster.RunFor(Seconds(0.5));
            Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(cluster, First, "m", child).Status);
            cluster.RunFor(Seconds(0.5));
            Assert.Equal(MergeOutcome.Taken, cluster.Run(() => new MergeDrive(cluster, new MergeId(i), child, First).RunAsync()));
        }
        writers.RequireTold(all, Keys);
        writers.RequireTold(upper, ["s", "z"]);
    }

    [Fact]
    public void A_split_off_group_keeps_the_changes_from_before_the_split() => GoOnAfterASplit(default);

    /// <inheritdoc cref="FollowSplitsAndMerges"/>
    internal static void GoOnAfterASplit(FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Faults = faults });
        KvClient client = cluster.CreateClient();
        var first = new Observer(cluster, client, KeyRange.All);
        first.Stop(cluster);
        cluster.Put(client, "a", "1");
        cluster.Put(client, "z", "1");
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(cluster, First, "m", Second).Status);
        cluster.Put(client, "z", "2");
        var rest = new Observer(cluster, client, KeyRange.All, first.Changes[0].Token);
        cluster.RunFor(Seconds(1));
        string told = string.Join(' ', rest.Told.Order());
        Assert.True(told == "a=1 z=1 z=2", $"'{told}' was told instead of all changes");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_watcher_follows_changes_of_leader_and_restarts(ulong seed)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = seed, Client = new KvClientOptions { Timeout = Seconds(60) },
        });
        var observer = new Observer(cluster, cluster.CreateClient(), KeyRange.All);
        Writers writers = Writers.Start(cluster);
        for (int i = 0; i < 4; i++)
        {
            cluster.RunFor(Seconds(0.7));
            NodeName old = cluster.Leader();
            if (i % 2 == 0) cluster.Run(() => cluster.TransferLeadershipAsync(First, cluster.Followers()[0]));
            else
            {
                cluster.CrashNode(old);
                cluster.WaitForLeader(old);
                cluster.StartNode(old);
            }
        }
        cluster.RunFor(Seconds(1));
        foreach (NodeName name in cluster.Names) cluster.CrashNode(name);
        foreach (NodeName name in cluster.Names) cluster.StartNode(name);
        cluster.WaitForLeader();
        cluster.RunFor(Seconds(1));
        writers.RequireTold(observer, Keys);
    }

    [Fact]
    public void A_token_continues_a_watch_after_any_change_also_in_the_middle_of_a_transaction()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        var whole = new Observer(cluster, client, KeyRange.All);
        cluster.Put(client, "a", "1");
        cluster.Run(() => client.Transaction().Put("b", "2").Put("n", "2").Put("z", "2").CommitAsync());
        cluster.Put(client, "b", "3");
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(cluster, First, "m", Second).Status);
        cluster.Put(client, "z", "4");
        cluster.RunFor(Seconds(0.5));
        Assert.Equal(7, whole.Changes.Count);
        for (int i = 0; i < whole.Changes.Count; i++)
        {
            var token = WatchToken.Parse(whole.Changes[i].Token.ToString());
            var rest = new Observer(cluster, cluster.CreateClient(), KeyRange.All, token);
            cluster.RunFor(Seconds(0.5));
            rest.Stop(cluster);
            Assert.DoesNotContain(rest.Changes, change => change.Kind == ChangeKind.Start);
            // Groups report their changes independently, so the order is fixed only within each key.
            Assert.Equal(whole.Told[i..].Order(), rest.Told.Order());
        }
        string message = Assert.Throws<KeyValueArgumentException>(() =>
            new Observer(cluster, client, KeyRange.Prefix("a"), whole.Changes[0].Token).Stop(cluster)).Message;
        Assert.Contains("another range", message, StringComparison.Ordinal);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void A_watch_starts_over_if_its_resume_token_is_too_old()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        var first = new Observer(cluster, client, KeyRange.All);
        first.Stop(cluster);
        string large = new('x', 1 << 20);
        for (int i = 0; i < 20; i++) cluster.Put(client, $"k{i}", large);
        var second = new Observer(cluster, client, KeyRange.All, first.Changes[0].Token);
        cluster.RunUntil(() => second.Changes.Count > 0, Seconds(5), "the watch goes on");
        Assert.Equal(ChangeKind.Start, second.Changes[0].Kind);
        cluster.Put(client, "a", "1");
        cluster.RunFor(Seconds(0.5));
        Assert.Equal(["a=1"], second.Told);
    }

    [Fact]
    public void Many_watchers_of_one_client_each_get_their_own_changes_through_a_split_a_merge_and_a_new_leader()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        KeyRange[] ranges = [KeyRange.Between("", "g"), KeyRange.Between("f", "n"), KeyRange.Between("t", ""),
            KeyRange.Prefix("p"), .. Keys.Select(KeyRange.Prefix)];
        (KeyRange Range, Observer Observer)[] watchers = [.. Enumerable.Range(0, 2 * WatchSender.SharedFrom)
            .Select(i => ranges[i % ranges.Length]).Select(range => (range, new Observer(cluster, client, range)))];
        Writers writers = Writers.Start(cluster);
        cluster.RunFor(Seconds(0.5));
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(cluster, First, "m", Second).Status);
        cluster.RunFor(Seconds(0.5));
        Assert.Equal(MergeOutcome.Taken,
            cluster.Run(() => new MergeDrive(cluster, new MergeId(1), Second, First).RunAsync()));
        cluster.RunFor(Seconds(0.5));
        cluster.CrashNode(cluster.Leader());
        foreach ((KeyRange range, Observer observer) in watchers)
            writers.RequireTold(observer, [.. Keys.Where(key => range.Contains(Bytes.Of(key)))]);
    }

    [Fact]
    public void Many_watchers_share_their_requests_and_send_none_after_their_end()
    {
        StoreCluster cluster = StoreCluster.Start();
        var counted = new CountedConnection(cluster.CreateClient().Connection);
        var client = new KvClient(counted, cluster.Time, cluster.Scheduler, new KvClientOptions(), seed: 1);
        Observer[] observers =
            [.. Enumerable.Range(0, 500).Select(i => new Observer(cluster, client, KeyRange.Prefix($"{i}/")))];
        Assert.InRange(RequestsInOneSecond(), 1, 50);
        foreach (Observer observer in observers) observer.Stop(cluster);
        foreach (NodeName node in cluster.Names) cluster.CrashNode(node);
        Assert.Equal(0, RequestsInOneSecond());

        int RequestsInOneSecond()
        {
            cluster.RunFor(Seconds(3));
            int before = counted.Requests;
            cluster.RunFor(Seconds(1));
            return counted.Requests - before;
        }
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(5, 5, 0)]
    [InlineData(20, 0, 1)]
    public void A_watcher_that_is_far_behind_does_not_disturb_the_others(int megabytes, int caughtUp, int starts)
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        var stopped = new Observer(cluster, client, KeyRange.Prefix("big"));
        stopped.Stop(cluster);
        Observer[] others =
            [.. Enumerable.Range(0, 200).Select(_ => new Observer(cluster, client, KeyRange.Prefix("a")))];
        Writers writers = Writers.Start(cluster);
        for (int i = 0; i < megabytes; i++) cluster.Put(client, "big", new string('x', 1 << 20));
        var late = new Observer(cluster, client, KeyRange.Prefix("big"), stopped.Changes[0].Token);
        cluster.RunFor(Seconds(0.5));
        writers.RequireTold(others[^1], ["a"]);
        Assert.Equal((caughtUp, caughtUp + starts), (late.Told.Length, late.Changes.Count));
    }

    [Fact]
    public void The_longest_key_can_be_watched()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        string key = new('k', new StoreLimits().MaxKeyBytes);
        var observer = new Observer(cluster, client, KeyRange.Of(Bytes.Of(key)));
        cluster.Put(client, key, "1");
        cluster.RunFor(Seconds(0.5));
        Assert.Equal([$"{key}=1"], observer.Told);
    }

    private sealed class CountedConnection(IStoreConnection inner) : IStoreConnection
    {
        public int Requests { get; private set; }

        public ValueTask<StoreRoutes?> GetRoutesAsync() => inner.GetRoutesAsync();

        public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
        {
            Requests++;
            return inner.ExecuteAsync(group, request);
        }
    }

    /// <summary>Runs one writer per key. Each writer stores increasing numbers in its key.</summary>
    private sealed class Writers
    {
        private readonly StoreCluster _cluster;
        private readonly Dictionary<string, int> _written = [];
        private readonly List<Running<bool>> _running = [];
        private bool _stop;

        private Writers(StoreCluster cluster) => _cluster = cluster;

        public static Writers Start(StoreCluster cluster)
        {
            var writers = new Writers(cluster);
            KvClient client = cluster.CreateClient();
            foreach (string key in Keys) writers._running.Add(cluster.Begin(() => writers.WriteAsync(client, key)));
            return writers;
        }

        /// <summary>
        /// Stops the writers. Requires that an observer saw every write to the given keys, once and in order.
        /// </summary>
        public void RequireTold(Observer observer, string[] keys)
        {
            _stop = true;
            _cluster.RunUntil(() => _running.All(writer => writer.HasEnded), Seconds(60), "all has been written");
            Assert.All(_running, writer => Assert.True(writer.Result));
            _cluster.RunFor(Seconds(2));
            Assert.Single(observer.Changes, change => change.Kind == ChangeKind.Start);
            foreach (string key in keys)
            {
                string[] expected = [.. Enumerable.Range(1, _written[key]).Select(i => $"{key}={i}")];
                string[] told = [.. observer.Told.Where(change => change.StartsWith(key, StringComparison.Ordinal))];
                Assert.True(expected.Length > 10, $"only {expected.Length} writes of {key}");
                int same = expected.Zip(told).TakeWhile(pair => pair.First == pair.Second).Count();
                Assert.True(same == expected.Length && same == told.Length,
                    $"after {same} changes of {key}, {told.ElementAtOrDefault(same) ?? "nothing"} was told instead of "
                    + $"{expected.ElementAtOrDefault(same) ?? "nothing"}");
            }
            Assert.All(observer.Told, change => Assert.Contains(change[..1], keys));
        }

        private async Task WriteAsync(KvClient client, string key)
        {
            while (!_stop)
            {
                int next = _written.GetValueOrDefault(key) + 1;
                await client.PutAsync(key, $"{next}");
                _written[key] = next;
                await Task.Delay(TimeSpan.FromMilliseconds(Effort.Of(12, thorough: 3)), _cluster.Time);
            }
        }
    }
}
