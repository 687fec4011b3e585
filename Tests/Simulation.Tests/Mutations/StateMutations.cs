using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests.Replication;
using Orleans.Raft.KeyValue.Tests.State;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>Bugs in the replicated state: sessions, snapshots, ranges.</summary>
public sealed class StateMutations
{
    private static readonly byte[] AppendX = Operation.Append(ColumnFamily.Default, "k"u8, "x"u8);

    [Fact]
    public void Detects_a_retry_applied_twice() => Mutation.IsFound(FaultPoint.RetryAppliedTwice,
        "the append was applied as 'xx'", faults =>
    {
        TestGroup group = Start(faults);
        SessionId session = group.Open();
        for (int attempt = 0; attempt < 2; attempt++)
            Assert.Equal(AnswerStatus.Ok, group.Write(session, 1, 1, AppendX).Status);
        string? value = group.Get("k").Value;
        Assert.True(value == "x", $"the append was applied as '{value}'");
    });

    [Fact]
    public void Detects_sessions_lost_in_a_snapshot() => Mutation.IsFound(FaultPoint.SessionsLostInSnapshot,
        "the restored state answers SessionExpired", faults =>
    {
        TestGroup group = Start(faults);
        SessionId session = group.Open();
        group.Write(session, 1, 1, AppendX);
        AnswerStatus answer = Restore(group.State, faults).Write(session, 2, 1, AppendX).Status;
        Assert.True(answer == AnswerStatus.Ok, $"the restored state answers {answer}");
    });

    [Fact]
    public void Detects_a_snapshot_that_holds_a_later_write() => Mutation.IsFound(
        FaultPoint.LoanEndsBeforeSnapshotIsWritten, "the snapshot holds 'new'",
        faults => new StateLoanTests(faults).A_snapshot_file_does_not_hold_a_write_that_came_while_it_was_written());

    [Fact]
    public void Detects_a_view_that_is_left_open() => Mutation.IsFound(FaultPoint.ViewLeftOpen,
        "every view is disposed", faults =>
    {
        var cluster = StoreCluster.Start(new StoreClusterOptions { Faults = faults });
        Replica leader = cluster.Nodes[cluster.LeaderOf(new GroupId(1))!.Value].Find(new GroupId(1))!;
        Assert.Equal(SplitStatus.Split, cluster.Run(() => leader.SplitAsync("m"u8.ToArray(), new GroupId(2))).Status);
        cluster.RunUntil(() => cluster.FindOpenViews() is null, TimeSpan.FromSeconds(20), "every view is disposed");
    });

    [Fact]
    public void Detects_key_ownership_checked_on_proposal_instead_of_on_apply() => Mutation.IsFound(
        FaultPoint.RangeCheckedWhenProposed, "a key was written that a split had given away", faults =>
    {
        TestGroup group = Start(faults);
        var client = new TestClient(group);
        Assert.Equal(AnswerStatus.Ok, client.Put("z", "1").Status);
        // This simulates a split and a put that were both proposed before either was applied.
        Split(group);
        Assert.True(client.Put("z", "2").Status == AnswerStatus.WrongRange,
            "a key was written that a split had given away");
    });

    [Fact]
    public void Detects_sessions_lost_in_a_split() => Mutation.IsFound(FaultPoint.SessionsLostInSplit,
        "the new group answers SessionExpired", faults =>
    {
        TestGroup group = Start(faults);
        SessionId session = group.Open();
        group.Write(session, 1, 1, AppendX);
        Split(group);
        var child = new TestGroup(GroupState.From(group.Child!, faults));
        AnswerStatus answer = child.Write(session, 1, 1, AppendX).Status;
        Assert.True(answer == AnswerStatus.Ok, $"the new group answers {answer}");
    });

    [Fact]
    public void Detects_a_merge_that_loses_the_last_rows_of_its_source() => Mutation.IsFound(FaultPoint.MergeDropsTail,
        "a key of the group that was taken over is missing", faults =>
    {
        (TestGroup upper, TestGroup lower) = MergeTests.Pair(Start(faults));
        var client = new TestClient(upper);
        for (int i = 0; i < 20; i++) client.Put($"y{i:D2}", "1");
        MergeTests.Merge(upper, lower, new MergeId(1));
        Assert.True(lower.Get("y19").Status == AnswerStatus.Value, "a key of the group that was taken over is missing");
    });

    [Fact]
    public void Detects_sessions_lost_in_a_merge() => Mutation.IsFound(FaultPoint.SessionsLostInMerge,
        "the append was answered SessionExpired", faults =>
    {
        (TestGroup upper, TestGroup lower) = MergeTests.Pair(Start(faults));
        byte[] append = Operation.Append(ColumnFamily.Default, "z"u8, "x"u8);
        SessionId session = upper.Open();
        upper.Write(session, 1, 1, append);
        MergeTests.Merge(upper, lower, new MergeId(1));
        AnswerStatus answer = lower.Write(session, 1, 1, append).Status;
        Assert.True(answer == AnswerStatus.Ok, $"the append was answered {answer}");
    });

    [Fact]
    public void Detects_a_merge_abandoned_after_the_target_took_over_the_source() => Mutation.IsFound(
        FaultPoint.AbandonAfterTakeOver, "two groups serve the same key", faults =>
    {
        (TestGroup upper, TestGroup lower) = MergeTests.Pair(Start(faults));
        MergeTests.Merge(upper, lower, new MergeId(1));
        lower.Unsessioned(Operation.Abandon(new MergeId(1)));
        // The merge source resumes serving only if the target reports that it abandoned the merge.
        if (lower.State.Merges.Outcome == MergeOutcome.Abandoned) upper.Unsessioned(Operation.Thaw(new MergeId(1)));
        bool isTaken = lower.Get("z").Status == AnswerStatus.Value;
        Assert.True(isTaken && upper.State.IsFrozen, "two groups serve the same key");
    });

    [Fact]
    public void Detects_a_frozen_group_that_serves_writes() => Mutation.IsFound(FaultPoint.FrozenGroupServesWrites,
        "a write that was acknowledged is lost", faults =>
    {
        (TestGroup upper, TestGroup lower) = MergeTests.Pair(Start(faults));
        SessionId session = lower.Open();
        List<byte[]> steps = MergeTests.Steps(lower, upper, new MergeId(1), 1000);
        bool isAcknowledged = lower.Write(session, 1, 1, AppendX).Status == AnswerStatus.Ok;
        foreach (byte[] step in steps) upper.Unsessioned(step);
        Assert.True(!isAcknowledged || upper.Get("k").Value == "x", "a write that was acknowledged is lost");
    });

    [Fact]
    public void Detects_a_version_that_repeats_after_a_merge() => Mutation.IsFound(FaultPoint.VersionRepeatsAfterMerge,
        "y has version 3 again", faults =>
    {
        (TestGroup upper, TestGroup lower) = MergeTests.Pair(Start(faults).Raised());
        var client = new TestClient(upper);
        client.Put("y", "1");
        long version = upper.Row("y").Version.Version;
        client.Delete("y");
        MergeTests.Merge(upper, lower, new MergeId(1));
        new TestClient(lower).Put("y", "2");
        Assert.True(lower.Row("y").Version.Version > version, $"y has version {version} again");
    });

    [Fact]
    public void Detects_a_version_that_repeats_after_a_split() => Mutation.IsFound(FaultPoint.VersionRepeatsAfterSplit,
        "z has version 2 again", faults =>
    {
        TestGroup group = Start(faults).Raised();
        new TestClient(group).Put("z", "1");
        long version = group.Row("z").Version.Version;
        Split(group);
        var child = new TestGroup(GroupState.From(group.Child!, faults));
        new TestClient(child).Put("z", "2");
        Assert.True(child.Row("z").Version.Version > version, $"z has version {version} again");
    });

    [Fact]
    public void Detects_an_ignored_transaction_condition() => Mutation.IsFound(FaultPoint.LastConditionIgnored,
        "a lock was taken that another holds", faults =>
    {
        TestGroup group = Start(faults).Raised();
        var client = new TestClient(group);
        client.Put("lock", "mine");
        client.Write(Operation.Transaction([new("lock"u8.ToArray(), 0)], [new("lock"u8.ToArray(), "yours"u8.ToArray())]));
        Assert.True(group.Get("lock").Value == "mine", "a lock was taken that another holds");
    });

    private static void Split(TestGroup group) => Assert.Equal(AnswerStatus.Ok, group.Unsessioned(
        Operation.Split(group.State.Descriptor, "c"u8, new GroupId(8), [new ReplicaId(1), new ReplicaId(2)])).Status);

    private static TestGroup Start(FaultPoints faults) =>
        new(new GroupState(TestGroup.DescriptorOf("", ""), new StoreLimits()) { Faults = faults });

    private static TestGroup Restore(GroupState state, FaultPoints faults)
    {
        var encoder = new GroupStateEncoder(state.Snapshot());
        var decoder = new GroupStateDecoder(state.Limits) { Faults = faults };
        byte[] piece = new byte[1000];
        for (int filled = encoder.Fill(piece); filled > 0; filled = encoder.Fill(piece))
            decoder.Add(piece.AsSpan(0, filled));
        return new TestGroup(decoder.Complete());
    }
}
