using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue.Tests.State;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Transactions;

/// <summary>Increments, and kept and renewed times to live. "A" and "z" lie in different groups.</summary>
public sealed class IncrementTests
{
    /// <summary>A transaction of version 0.6.0. It puts "7" into "k" and keeps its deadline, adds -9, and renews it for 60 s.</summary>
    private const string Sample = "0E0003" + "2100016B0137" + "2200016BF7FFFFFFFFFFFFFF" + "2300016BE0D403";

    [Fact]
    public void The_sample_is_applied_from_its_level_on_and_a_retry_after_a_snapshot_gets_its_results()
    {
        byte[] sample = Convert.FromHexString(Sample);
        Assert.Equal(sample, Operation.Transaction([], new StoreTransaction(null!)
            .Put("k", "7", keepTimeToLive: true).Increment("k", -9).Renew("k", Seconds(60)).Writes));
        var group = new TestGroup();
        group.Apply(FeatureLevel.Of(FeatureLevel.Patches).Encode(), EntryKind.Level);
        Assert.Equal(AnswerStatus.Malformed, new TestClient(group).Write(sample).Status);
        var batch = new CommandBatchWriter();
        batch.Add(group.Raised().Open(), 1, 1, sample);
        byte[] answer = group.Apply(batch.ToArray());
        Assert.Equal("0101000000" + "19020C" + "01000000FEFFFFFFFFFFFFFF", Convert.ToHexString(answer));
        Assert.Equal(("-2", Seconds(60)), (group.Row("k").Value, group.Row("k").Version.TimeLeft));
        Assert.Equal(answer, new TestGroup(SnapshotTests.Copy(group.State.Snapshot())).Apply(batch.ToArray()));
    }

    [Fact]
    public void Many_callers_of_one_key_see_no_conflict_and_count_once_although_answers_are_lost()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Client = new() { Timeout = Seconds(60) } });
        cluster.ClientLoss = 0.2;
        KvClient[] clients = [.. Enumerable.Range(0, 8).Select(_ => cluster.CreateClient())];
        long[] values = cluster.Run(
            () => Together.AllAsync(Enumerable.Range(0, 256).Select(i => clients[i % 8].IncrementAsync("n"))));
        Assert.Equal(Enumerable.Range(1, 256).Select(i => (long)i), values.Order());
        Assert.Equal("256", cluster.Get(clients[0], "n"));
    }

    [Theory]
    [InlineData("9223372036854775807", 1, "Overflow")]
    [InlineData("-9223372036854775808", -1, "Overflow")]
    [InlineData("9223372036854775808", -1, "Overflow")]
    [InlineData("", 1, "NotANumber")]
    [InlineData("-", 1, "NotANumber")]
    [InlineData("1.5", 1, "NotANumber")]
    [InlineData("5\0", 1, "NotANumber")]
    public void A_failed_increment_changes_nothing_in_any_group(string value, long by, string code)
    {
        var held = new HeldCommit();
        held.Cluster.Put(held.Other, "z", value);
        Assert.Equal(code, Assert.Throws<CounterException>(() => held.Cluster.Run(() => held.Other.IncrementAsync("z", by))).Code);
        Assert.Equal(code, Assert.Throws<CounterException>(
            () => held.Cluster.Run(() => held.Other.Transaction().Increment("A").Increment("m").Increment("z", by).CommitAsync())).Code);
        held.RequireRows($"0 0 {value}");
    }

    [Fact]
    public void A_failed_increment_of_a_key_that_was_read_is_reported_by_its_next_read_and_by_the_commit()
    {
        var held = new HeldCommit();
        held.Cluster.Put(held.Other, "z", "text");
        StoreTransaction transaction = held.Other.Transaction();
        held.Cluster.Run(() => transaction.ReadAsync("z"));
        transaction.Increment("z").Put("A", "1");
        Assert.NotNull(held.Cluster.Run(() => transaction.ReadAsync("m")));
        Assert.Throws<CounterException>(() => held.Cluster.Run(() => transaction.ReadAsync("z")));
        Assert.Throws<CounterException>(() => held.Cluster.Run(() => transaction.CommitAsync()));
        held.RequireRows("0 0 text");
    }

    [Fact]
    public void A_failed_condition_in_one_group_comes_before_a_failed_increment_in_another()
    {
        var held = new HeldCommit();
        held.Cluster.Put(held.Other, "z", "text");
        TransactionResult result = held.Cluster.Run(() => held.Other.Transaction().RequireVersion("A", 0).Increment("z").CommitAsync());
        Assert.Equal(0, result.Conflict?.Condition);
    }

    [Fact]
    public void An_entry_renews_only_a_few_large_values_and_leaves_the_others_to_the_next()
    {
        TestGroup group = new TestGroup(new StoreLimits()).Raised();
        new TestClient(group).Write(Operation.Transaction([], new StoreTransaction(null!).Put("k", new byte[1 << 20]).Writes));
        (SessionId session, var batch) = (group.Open(), new CommandBatchWriter());
        for (ulong i = 1; i <= 6; i++)
            batch.Add(session, i, 1, Operation.Transaction([], new StoreTransaction(null!).Renew("k",
                Seconds((int)i)).Writes));
        group.Apply(batch.ToArray());
        Assert.Equal(Seconds(4), group.Row("k").Version.TimeLeft);
        group.Apply(batch.ToArray());
        Assert.Equal(Seconds(6), group.Row("k").Version.TimeLeft);
    }

    [Fact]
    public void Writes_of_a_transaction_build_on_each_other_and_its_reads_see_them()
    {
        var held = new HeldCommit();
        held.Cluster.Run(async () =>
        {
            StoreTransaction t = held.Other.Transaction().Increment("z", 5).Renew("B", Seconds(9)).Increment("A", -1).Increment("z")
                .Put("m", "40").Increment("m", 2).Delete("y").Renew("y", null).Increment("new");
            Assert.Equal("6 42 ", $"{await t.ReadAsync("z")} {await t.ReadAsync("m")} {await t.ReadAsync("B")}");
            Assert.Equal("7", (await t.Increment("z").ReadAsync("z"))!.Text);
            TransactionResult result = await t.CommitAsync();
            Assert.Equal([5, -1, 6, 42, 1, 7], result.Counters);
            Assert.Equal([1, 7], result.Versions.Index().Where(found => found.Item == 0).Select(found => found.Index));
        });
        held.RequireRows("-1 42 7");
    }

    [Fact]
    public void An_increment_gives_its_time_to_live_only_to_a_key_that_it_creates()
    {
        var held = new HeldCommit();
        (StoreCluster cluster, KvClient store) = (held.Cluster, held.Other);
        // The time in the log is old by now, and must not shorten the first life.
        cluster.RunFor(Seconds(30));
        Assert.Equal(1, cluster.Run(() => store.IncrementAsync("hits", 1, Seconds(5))));
        cluster.RunFor(Seconds(4));
        StoreTransaction t = store.Transaction().Increment("A", 1, Seconds(1)).Increment("hits", 1, Seconds(60))
            .Delete("m").Increment("m", 7, Seconds(2)).Increment("m", 1, Seconds(60));
        Assert.Equal(Seconds(2), cluster.Run(() => t.ReadAsync("m"))!.TimeLeft);
        Assert.Equal([1, 2, 7, 8], cluster.Run(() => t.CommitAsync()).Counters);
        held.RequireRows("1 8 0");
        cluster.RunFor(Seconds(3.5));
        held.RequireRows("1 missing 0");
        Assert.Equal(1, cluster.Run(() => store.IncrementAsync("hits", 1, Seconds(5))));
        Assert.NotNull(cluster.Run(() => store.ReadAsync("hits"))!.TimeLeft);
        Assert.Equal("BadArgument", Assert.Throws<KeyValueArgumentException>(
            () => cluster.Run(() => store.IncrementAsync("hits", 1, TimeSpan.Zero))).Code);
    }

    [Fact]
    public void A_callback_that_keeps_losing_is_told_the_key_and_what_to_use_instead()
    {
        var held = new HeldCommit();
        string message =
            Assert.Throws<ConflictException>(() => held.Cluster.Run(() => held.Other.TransactAsync(async t =>
        {
            t.Put("z", $"{await t.ReadAsync("A")}{await t.ReadAsync("m")}");
            await held.Other.IncrementAsync("m");
        }))).Message;
        Assert.Matches("\"m\".* use an increment", message);
    }

    [Fact]
    public void A_deadline_is_kept_until_it_is_renewed() => KeepDeadline(default);

    internal static void KeepDeadline(FaultPoints faults)
    {
        var held = new HeldCommit(faults);
        (StoreCluster cluster, KvClient store) = (held.Cluster, held.Other);
        Assert.False(cluster.Run(() => store.RenewAsync("missing", Seconds(5))));
        foreach (string key in new[] { "A", "m", "z" }) Assert.True(cluster.Run(() => store.RenewAsync(key, Seconds(5))));
        cluster.RunFor(Seconds(3));
        Assert.Equal(1, cluster.Run(() => store.IncrementAsync("A")));
        cluster.Run(() => store.Transaction().Increment("A").Put("z", "new", keepTimeToLive: true).Renew("m", null).CommitAsync());
        held.RequireRows("2 0 new");
        cluster.RunFor(Seconds(3));
        held.RequireRows("missing 0 missing");
        Assert.Equal(1, cluster.Run(() => store.IncrementAsync("A")));
    }

    [Fact]
    public void An_increment_waits_for_the_removal_of_a_row_that_is_due()
    {
        TestGroup group = new TestGroup().Raised();
        var client = new TestClient(group);
        byte[] increment = Operation.Transaction([], new StoreTransaction(null!).Increment("k").Writes);
        client.Write(Operation.Transaction([], new StoreTransaction(null!).Put("k", "5", TimeSpan.FromMilliseconds(10)).Writes));
        group.Unsessioned(Operation.AdvanceTime(10));
        Assert.Equal(LockedAnswer.Status, client.Write(increment).Status);
        group.Unsessioned(Operation.Expire(10, 1));
        Assert.Equal((AnswerStatus.Computed, "1"), (client.Write(increment).Status, group.Get("k").Value));
    }
}
