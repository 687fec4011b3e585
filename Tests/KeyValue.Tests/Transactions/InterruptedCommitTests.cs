using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.KeyValue.Tests.Watches;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;
using static Orleans.Raft.KeyValue.Tests.Transactions.HeldCommit;

namespace Orleans.Raft.KeyValue.Tests.Transactions;

/// <summary>
/// Tests crashes, splits, merges and competing calls between two steps of a commit that spans several groups. The tests
/// of deliberate bugs also run the internal methods.
/// </summary>
public sealed class InterruptedCommitTests
{
    [Fact]
    public void A_client_that_dies_before_the_decision_leaves_nothing() => DieBeforeDecision(default);

    internal static void DieBeforeDecision(FaultPoints faults)
    {
        HeldCommit held = new HeldCommit(faults).StopBefore(OperationKind.Decide);
        TimeSpan start = held.Cluster.Time.Now;
        held.RequireRows("0 0 0");
        Assert.InRange(held.Cluster.Time.Now - start, Seconds(0.9), Seconds(2));
        held.WaitUntilNothingIsOpen();
    }

    [Fact]
    public void A_client_that_dies_after_the_decision_leaves_all_its_writes() => DieAfterDecision(default);

    internal static void DieAfterDecision(FaultPoints faults)
    {
        HeldCommit held = new HeldCommit(faults).StopBefore(OperationKind.Finish);
        held.RequireRows("1 1 1");
        held.WaitUntilNothingIsOpen();
    }

    [Theory]
    [InlineData(OperationKind.Decide, "0 0 0")]
    [InlineData(OperationKind.Finish, "1 1 1")]
    internal void An_open_transaction_ends_by_itself_after_all_nodes_have_crashed(OperationKind step, string rows)
    {
        HeldCommit held = new HeldCommit().StopBefore(step);
        foreach (NodeName name in held.Cluster.Names) held.Cluster.CrashNode(name);
        foreach (NodeName name in held.Cluster.Names) held.Cluster.StartNode(name);
        held.Cluster.RunFor(Seconds(10));
        held.WaitUntilNothingIsOpen();
        held.RequireRows(rows);
    }

    [Fact]
    public void A_decision_that_comes_too_late_is_refused_and_the_client_tries_again() => DecideLate(default);

    internal static void DecideLate(FaultPoints faults) => DecideLate(faults, splits: false);

    [Fact]
    public void A_late_decision_is_refused_also_by_a_group_that_was_split_off_since() => DecideLateAfterSplit(default);

    internal static void DecideLateAfterSplit(FaultPoints faults) => DecideLate(faults, splits: true);

    private static void DecideLate(FaultPoints faults, bool splits)
    {
        HeldCommit held = new HeldCommit(faults).StopBefore(OperationKind.Decide);
        held.WaitUntilNothingIsOpen();
        if (splits) Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(held.Cluster, First, "5", new(3)).Status);
        Assert.True(held.Release().Committed);
        held.RequireRows("1 1 1");
    }

    [Fact]
    public void Locks_go_with_their_keys_in_a_split() => SplitWithLocks(default);

    internal static void SplitWithLocks(FaultPoints faults)
    {
        HeldCommit held = new HeldCommit(faults, resolves: false).StopBefore(OperationKind.Finish);
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(held.Cluster, Second, "p", new(3)).Status);
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(held.Cluster, First, "5", new(4)).Status);
        held.RequireRows("1 locked locked");
        Assert.Equal((0, 1), (held.StateOf(First).Transactions.CommitCount, held.StateOf(new(4)).Transactions.CommitCount));
    }

    [Fact]
    public void The_final_step_of_a_commit_reaches_keys_that_were_split_off() => FinishAfterSplit(default);

    internal static void FinishAfterSplit(FaultPoints faults)
    {
        HeldCommit held = new HeldCommit(faults, resolves: false).StopBefore(OperationKind.Finish);
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(held.Cluster, Second, "p", new(3)).Status);
        held.Release();
        held.RequireRows("1 1 1");
        held.WaitUntilNothingIsOpen();
    }

    [Fact]
    public void Locks_go_with_their_keys_in_a_merge() => MergeWithLocks(default);

    internal static void MergeWithLocks(FaultPoints faults)
    {
        HeldCommit held = new HeldCommit(faults, resolves: false).StopBefore(OperationKind.Decide);
        var merge = new MergeDrive(held.Cluster, new MergeId(1), Second, First);
        Assert.Equal(MergeOutcome.Taken, held.Cluster.Run(merge.RunAsync));
        held.RequireRows("0 locked locked");
        held.Release();
        held.RequireRows("1 1 1");
    }

    [Fact]
    public void A_watcher_sees_a_prepared_write_once_with_the_version_returned_to_the_writer() => FinishTwice(default);

    internal static void FinishTwice(FaultPoints faults)
    {
        var held = new HeldCommit(faults);
        var observer = new Observer(held.Cluster, held.Other, KeyRange.Between("n", ""));
        held.StopBefore(OperationKind.Finish);
        held.Cluster.Put(held.Other, "y", "later");
        // The nodes finish the transaction first, and then the client does.
        held.Cluster.RunFor(Seconds(3));
        TransactionResult result = held.Release();
        Assert.True(observer.Told is ["y=later", "z=1"], $"the watcher was told {string.Join(' ', observer.Told)}");
        Assert.Equal(result.Versions[2], observer.Changes[^1].Version);
        Assert.Equal(result.Versions[2], held.Cluster.Run(() => held.Other.ReadAsync("z"))!.Version);
    }

    [Fact]
    public void A_reader_learns_of_a_committed_write_that_is_still_only_prepared()
    {
        var held = new HeldCommit(resolves: false);
        var range = KeyRange.Between("n", "");
        WatchToken since = held.Cluster.Run(() => held.Other.MarkAsync(range, default));
        held.StopBefore(OperationKind.Finish);
        RangeChanges found = held.Cluster.Run(() => held.Other.CatchUpAsync(range, since, default))!;
        Assert.Equal("z", Bytes.Text(Assert.Single(found.Changes).Key.Span));
    }

    [Fact]
    public void A_write_waits_while_a_transaction_condition_locks_its_key() => WriteToLockedKey(default);

    internal static void WriteToLockedKey(FaultPoints faults)
    {
        HeldCommit held = new HeldCommit(faults, resolves: false)
            .StopBefore(OperationKind.Decide, t => t.RequireValue("z", "0").Put("A", "1"));
        Running<bool> write = held.Cluster.Begin(() => held.Other.PutAsync("z", "2"));
        held.Cluster.RunFor(Seconds(1));
        Assert.False(write.HasEnded, "z changed while it was locked");
        // The blocked write delays neither reads of z nor the same client's writes to other keys.
        held.Cluster.Put(held.Other, "m", "3");
        held.RequireRows("0 3 0");
        Assert.True(held.Release().Committed);
        held.RequireRows("1 3 2");
    }

    [Fact]
    public void A_locked_row_expires_only_after_its_transaction() => ExpireLockedRow(default);

    internal static void ExpireLockedRow(FaultPoints faults)
    {
        var held = new HeldCommit(faults, resolves: false);
        held.Cluster.Run(() => held.Other.PutAsync("m", "lease", Seconds(2)));
        held.Cluster.Run(() => held.Other.PutAsync("z", "lease", Seconds(2)));
        held.StopBefore(OperationKind.Decide, t => t.RequireValue("m", "lease").Put("A", "1"));
        held.Cluster.RunFor(Seconds(3));
        Assert.True(held.Cluster.Get(held.Other, "m", Consistency.Stale) == "lease", "m changed while it was locked");
        // Row m is past its time to live but still locked. A read of m waits, without delaying reads of other keys.
        Running<VersionedValue?> read = held.Cluster.Begin(() => held.Other.ReadAsync("m"));
        Assert.Null(held.Cluster.Get(held.Other, "z"));
        Assert.False(read.HasEnded);
        held.Release();
        held.RequireRows("1 missing missing");
    }

    [Fact]
    public void The_time_to_live_of_a_prepared_write_counts_from_the_prepare()
    {
        HeldCommit held = new HeldCommit(resolves: false)
            .StopBefore(OperationKind.Finish, t => t.Put("A", "1").Put("z", "1", Seconds(10)));
        held.Cluster.RunFor(Seconds(3));
        held.Release();
        Assert.InRange(held.Cluster.Run(() => held.Other.ReadAsync("z"))!.TimeLeft!.Value, Seconds(5.8), Seconds(6));
    }

    [Theory]
    [InlineData(false, "m", "m p z")]
    [InlineData(true, "z", "z p m")]
    public void A_scan_waits_at_a_key_that_a_transaction_is_adding(bool reverse, string before, string after)
    {
        HeldCommit held = new HeldCommit(resolves: false)
            .StopBefore(OperationKind.Finish, t => t.Put("A", "1").Put("p", "1"));
        List<string> keys = [];
        Running<bool> scan = held.Cluster.Begin(async () =>
        {
            await foreach (KeyValueEntry row in held.Other.ScanAsync(KeyRange.Between("m", ""), new(Reverse: reverse)))
                keys.Add(Bytes.Text(row.Key.Span));
        });
        held.Cluster.RunFor(Seconds(1));
        Assert.Equal(before, string.Join(' ', keys));
        held.Release();
        Assert.Equal((true, after), (scan.Result, string.Join(' ', keys)));
    }

    [Fact]
    public void A_snapshot_holds_locks_and_commit_records()
    {
        HeldCommit held = new HeldCommit(resolves: false).StopBefore(OperationKind.Finish);
        foreach ((GroupId group, int locks, int commits) in new[] { (First, 0, 1), (Second, 2, 0) })
        {
            GroupState state = held.StateOf(group);
            ReadOnlyMemory<byte> bytes = MergeContent.Of(new MergeId(1), state.Snapshot()).Bytes;
            Assert.Equal(bytes.Length, state.MergeContentBytes());
            var decoder = new GroupStateDecoder(state.Limits);
            for (int i = 0; i < bytes.Length; i++) decoder.Add(bytes.Span.Slice(i, 1));
            GroupState copy = decoder.Complete();
            Assert.Equal((locks, commits), (copy.Transactions.Locks.Count, copy.Transactions.CommitCount));
            Assert.Equal(state.Snapshot().ForMerge().Digest(), copy.Snapshot().Digest());
        }
    }
}
