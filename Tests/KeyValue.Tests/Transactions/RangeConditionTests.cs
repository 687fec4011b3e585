using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.Histories;
using Orleans.Raft.KeyValue.Tests.Client;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.KeyValue.Tests.State;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Transactions;

/// <summary>Ranges in transactions. "A" lies in the first group, and "m" and "z" in the second.</summary>
public sealed class RangeConditionTests
{
    /// <summary>The SHA-256 of the version 2, the length 1 and the key "k", cut to 16 bytes.</summary>
    private const string Digest = "19CBEA9A74F6ECC6315A4E73A83BE96C";

    /// <summary>A prepare of version 0.6.0. It requires that "k" is the only row from "a" on.</summary>
    private const string Prepare = "100101014100E807" + "01" + "030001610001" + Digest + "00";

    private static readonly Func<KvClient, Task>[] s_changes =
    [
        store => store.PutAsync("n", "new"), store => store.PutAsync("m", "0"), store => store.DeleteAsync("z"),
        store => store.DeleteRangeAsync(KeyRange.Between("l", "n")), store => store.EnqueueAsync("q/", "1"),
        store => store.Transaction().Delete("m").Put("n", "0").CommitAsync(), store => store.IncrementAsync("x"),
        store => store.Transaction().Put("0", "0").Put("x", "0").CommitAsync(),
    ];

    public static TheoryData<int> Changes => [.. Enumerable.Range(0, s_changes.Length)];

    [Fact]
    public void The_samples_keep_their_meaning_and_a_snapshot_keeps_the_lock()
    {
        TestGroup group = new TestGroup().Raised();
        new TestClient(group).Put("k", "1");
        Assert.Equal(AnswerStatus.Committed, new TestClient(group).Write(Convert.FromHexString(Prepare)).Status);
        var client = new TestClient(new TestGroup(SnapshotTests.Copy(group.State.Snapshot())));
        Assert.Equal((AnswerStatus.Ok, LockedAnswer.Status), (client.Put("A", "1").Status, client.Put("x", "1").Status));
        // A decision with the open bounds of that part, and the step that finishes it.
        Assert.Equal(AnswerStatus.Committed, client.Write(Convert.FromHexString("110101014100" + "0400016100" + "000103000141")).Status);
        Assert.Equal(AnswerStatus.Ok, client.Write(Convert.FromHexString("12010101610001")).Status);
        Assert.Equal(AnswerStatus.Ok, client.Put("x", "1").Status);
        RangeStamp stamp = RangeStamp.Decode("AQABYQAZy-qadPbsxjFaTnOoO-ls")!;
        Assert.Equal(("a", "", Digest), (Bytes.Text(stamp.Range.Start.Span), Bytes.Text(stamp.Range.End.Span), Convert.ToHexString(stamp.Digest.Span)));
    }

    [Fact]
    public void A_stamp_may_have_blanks_around_it_but_not_within()
    {
        Assert.NotNull(RangeStamp.Decode(" AQABYQAZy-qadPbsxjFaTnOoO-ls\r\n"));
        Assert.Null(RangeStamp.Decode("AQABYQAZy-qadPbs\nxjFaTnOoO-ls"));
    }

    [Theory]
    [MemberData(nameof(Changes))]
    public void Any_change_of_a_range_is_a_conflict(int change) => ChangeAfterRead(default, change);

    internal static void ChangeAfterRead(FaultPoints faults, int change)
    {
        var held = new HeldCommit(faults);
        held.Cluster.Run(async () =>
        {
            StoreTransaction one = held.Other.Transaction().RequireAbsent("y"), all = held.Other.Transaction(), later = held.Other.Transaction();
            Assert.Equal((2, 3), (await one.CountAsync(KeyRange.Between("l", "")), await all.CountAsync(KeyRange.All)));
            string stamp = (await held.Other.ScanWithStampAsync(KeyRange.All)).Stamp;
            await later.RequireUnchangedAsync(stamp);
            foreach (StoreTransaction unchanged in new[] { one, all, later }) Assert.True((await unchanged.CommitAsync()).Committed);
            await s_changes[change](held.Other);
            Assert.True((await one.CommitAsync()).Conflict?.Condition == 1, "the change was missed");
            Assert.False((await all.Put("A", "1").CommitAsync()).Committed);
            await (later = held.Other.Transaction()).RequireUnchangedAsync(stamp);
            Assert.False((await later.Put("A", "1").CommitAsync()).Committed);
            Assert.Equal("0", await held.Other.GetTextAsync("A"));
        });
    }

    [Theory]
    [MemberData(nameof(Changes))]
    public void A_prepared_range_makes_every_change_wait(int change)
    {
        HeldCommit held = HoldRange(new HeldCommit(resolves: false));
        Running<bool> write = held.Cluster.Begin(() => s_changes[change](held.Other));
        held.Cluster.RunFor(Seconds(1));
        held.RequireRows("0 0 0");
        Assert.False(write.HasEnded);
        Assert.True(held.Release().Committed);
        Assert.True(write.Result);
    }

    [Fact]
    public void A_row_of_a_prepared_range_expires_only_after_its_transaction()
    {
        var held = new HeldCommit(resolves: false);
        held.Cluster.Run(() => held.Other.Transaction().Renew("m", Seconds(2)).Put("zz", "outside", Seconds(2)).CommitAsync());
        HoldRange(held, end: "z").Cluster.RunFor(Seconds(3));
        Assert.Equal(("0", null), (held.Cluster.Get(held.Other, "m", Consistency.Stale), held.Cluster.Get(held.Other, "zz")));
        held.Release();
        held.RequireRows("1 missing 0");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_prepared_range_stays_locked_through_a_split_and_a_merge(bool merges)
    {
        HeldCommit held = HoldRange(new HeldCommit(resolves: false));
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(held.Cluster, HeldCommit.Second, "p", new(3)).Status);
        if (merges) Assert.Equal(MergeOutcome.Taken, held.Cluster.Run(new MergeDrive(held.Cluster, new MergeId(1), HeldCommit.Second, First).RunAsync));
        Running<bool>[] writes = [.. "nx".Select(key => held.Cluster.Begin(() => held.Other.PutAsync($"{key}", "1")))];
        held.Cluster.Put(held.Other, "k", "outside");
        held.Cluster.RunFor(Seconds(1));
        Assert.DoesNotContain(writes, write => write.HasEnded);
        Assert.True(held.Release().Committed);
        Assert.All(writes, write => Assert.True(write.Result));
        held.WaitUntilNothingIsOpen();
    }

    [Theory]
    [InlineData(OperationKind.Decide, "0 0 0")]
    [InlineData(OperationKind.Finish, "1 0 0")]
    internal void The_nodes_unlock_the_range_of_a_dead_client(OperationKind lastStep, string rows)
    {
        HeldCommit held = HoldRange(new HeldCommit(), before: lastStep);
        held.WaitUntilNothingIsOpen();
        held.Cluster.Put(held.Other, "x", "1");
        held.RequireRows(rows);
    }

    [Fact]
    public void A_scan_sees_the_transactions_writes_and_a_limit_narrows_its_condition()
    {
        var held = new HeldCommit();
        held.Cluster.Run(async () =>
        {
            StoreTransaction t = held.Other.Transaction().Delete("A").Put("b", "1").Increment("m");
            Assert.Equal("b = 1, m = 1, z = 0", string.Join(", ", await t.ScanAsync(KeyRange.All)));
            Assert.Equal("z = 0, m = 1", string.Join(", ", await t.ScanAsync(KeyRange.All, new(Limit: 2, Reverse: true))));
            Assert.Equal(0, await t.CountAsync(KeyRange.Between("z", "a")));
            foreach ((string key, bool reverse, bool commits) in new[] { ("B", false, true), ("0", false, false), ("y", true, true), ("zz", true, false) })
            {
                Assert.Single(await (t = held.Other.Transaction()).ScanAsync(KeyRange.All, new(Limit: 1, Reverse: reverse)));
                await held.Other.PutAsync(key, "new");
                Assert.Equal(commits, (await t.CommitAsync()).Committed);
            }
        });
    }

    [Fact]
    public void Ranges_beyond_the_limit_are_refused_and_many_at_the_limit_take_several_entries()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient store = cluster.CreateClient();
        cluster.Run(() => store.BatchAsync([.. Enumerable.Range(0, 1000).Select(i => new WriteOperation(Bytes.Of($"k{i}"), Bytes.Of("")))]));
        StoreTransaction t = store.Transaction();
        Assert.Equal(1000, cluster.Run(() => t.CountAsync(KeyRange.All)));
        LogIndex before = cluster.ReplicaOn(cluster.Leader()).State.LastApplied.Index;
        Assert.All(cluster.Run(() => Together.AllAsync(Enumerable.Range(0, 60).Select(_ => t.CommitAsync()))),
            result => Assert.True(result.Committed));
        Assert.True(cluster.ReplicaOn(cluster.Leader()).State.LastApplied.Index.Value - before.Value >= 6);
        cluster.Run(() => store.PutAsync(Bytes.Of("k"), Bytes.Of(""), ColumnFamily.Lock));
        Assert.Equal("RangeTooLarge", Assert.Throws<KeyValueArgumentException>(
            () => cluster.Run(() => t.ScanAsync(KeyRange.All, new ScanOptions(ColumnFamily.Lock)))).Code);
        for (int i = 0; i < 4; i++) cluster.Put(store, $"large{i}", new string('x', 1 << 20));
        Assert.Equal("RangeTooLarge", Assert.Throws<KeyValueArgumentException>(
            () => cluster.Run(() => store.Transaction().CountAsync(KeyRange.Prefix("large")))).Code);
    }

    [Fact]
    public void Bookings_in_a_range_of_two_groups_have_no_write_skew() => Book(default);

    internal static void Book(FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = 2, Faults = faults });
        var seats = new SeatWorkload([KeyRange.All], ["A", "z"]);
        int booked = 0;
        Running<bool> bookings = cluster.Begin(() => Together.AllAsync(Enumerable.Range(0, 2).Select(async seed =>
        {
            var random = new Random(seed);
            // Delays let a transaction's decision overtake that of one that was prepared earlier.
            var slow = new WrappedConnection(cluster)
            {
                Handle = async (_, send) =>
                {
                    await Task.Delay(TimeSpan.FromMilliseconds(random.Next(2) * 30), cluster.Time);
                    return await send();
                },
            };
            var client = new KvClient(slow, cluster.Time, cluster.Scheduler, new(), (ulong)seed);
            while (booked < 200)
                if (await seats.BookAsync(client, random)) booked++;
        })));
        cluster.RunUntil(() => bookings.HasEnded, Seconds(600), "the seats are booked");
        Assert.True(bookings.Result && seats.FindAnomaly() is null, seats.FindAnomaly());
    }

    private static HeldCommit HoldRange(HeldCommit held, string end = "", OperationKind before = OperationKind.Decide) => held.StopBefore(before, async t =>
    {
        await t.ScanAsync(KeyRange.Between("l", end));
        return t.Put("A", "1");
    });
}
