using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.State;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Transactions;

/// <summary>
/// The leader's line for locks. A held commit has locked "m", and the second group also owns "n" to "z".
/// </summary>
public sealed class LockLineTests
{
    private static readonly KeyRange FromM = KeyRange.Between("m", "");

    private readonly HeldCommit _held;
    private readonly StoreCluster _cluster;

    public LockLineTests()
    {
        _held = new HeldCommit(resolves: false, engine: StoreEngine.Disk)
            .StopBefore(OperationKind.Decide, transaction => transaction.Put("A", "1").Put("m", "1"));
        _cluster = _held.Cluster;
        _cluster.Network.Faults = new NetworkFaults { Delay = (Seconds(0.001), Seconds(0.001)) };
    }

    [Fact]
    public void Transactions_get_a_key_in_the_order_in_which_they_were_refused()
    {
        List<Running<TransactionResult>> commits = [];
        foreach (int number in Enumerable.Range(0, 20))
        {
            KvClient client = _cluster.CreateClient();
            commits.Add(_cluster.Begin(() => client.Transaction().Put($"B{number}", "1").Increment("m").CommitAsync()));
            _cluster.RunFor(Seconds(0.03));
        }
        _held.Release();
        Assert.Equal(Enumerable.Range(2, 20), commits.Select(commit => (int)commit.Result.Counters[0]));
    }

    [Fact]
    public void A_later_prepare_yields_to_a_waiting_range_delete_and_other_calls_do_not()
    {
        Running<long> delete = BeginDelete(_cluster.CreateClient());
        Running<TransactionResult> later = BeginCommit("n");
        _cluster.Put(_held.Other, "o", "1");
        _cluster.Run(() => _held.Other.Transaction().Put("p", "1").Put("q", "1").CommitAsync());
        _cluster.Run(() => _held.Other.Transaction().Put("B", "1").Put("l", "1").CommitAsync());
        Assert.False(later.HasEnded);
        _held.Release();
        Assert.Equal((5, true, "1"), (delete.Result, later.Result.Committed, _cluster.Get(_held.Other, "n")));
    }

    [Fact]
    public void A_write_that_waits_for_a_stuck_lock_lets_others_pass()
    {
        Running<long> delete = BeginDelete(_cluster.CreateClient());
        Running<TransactionResult> later = BeginCommit("n");
        _cluster.RunFor(Seconds(1.5));
        Assert.True(later.Result.Committed);
        Assert.False(delete.HasEnded);
    }

    [Fact]
    public void Several_writes_that_wait_for_a_stuck_lock_let_others_pass_together()
    {
        foreach (string own in new[] { "D", "E" })
        {
            _cluster.Begin(() => _held.Other.Transaction().Put(own, "1").Put("m", "1").Put("n", "1").CommitAsync());
            _cluster.RunFor(Seconds(0.4));
        }
        Running<TransactionResult> later = BeginCommit("n");
        Assert.False(later.HasEnded);
        _cluster.RunFor(Seconds(1));
        Assert.True(later.Result.Committed);
    }

    [Fact]
    public void A_write_keeps_its_place_while_a_slow_log_applies_its_next_attempt()
    {
        Replica leader = _cluster.ReplicaOn(_cluster.Leader(HeldCommit.Second), HeldCommit.Second);
        SessionId session = _cluster.OpenSession(leader, 10_000);
        byte[] prepare = Prepare(1, Put("m"));
        _cluster.Execute(leader, WriteOf(session, 1, prepare));
        _cluster.Network.Faults = new NetworkFaults { Delay = (Seconds(0.15), Seconds(0.15)) };
        Assert.Equal(LockedAnswer.Status, _cluster.Execute(leader, WriteOf(session, 2, prepare)).Only().Status);
        GroupReply reply = _cluster.Execute(leader, new LockWaitRequest(LockTicket.Of(session, prepare)).Encode());
        Assert.Equal(LockWaitStatus.Waiting, LockWaitRequest.StatusOf(reply));
    }

    [Fact]
    public void A_write_of_another_groups_key_gets_no_place()
    {
        Replica leader = _cluster.ReplicaOn(_cluster.Leader(HeldCommit.Second), HeldCommit.Second);
        SessionId session = _cluster.OpenSession(leader, 10_000);
        var line = new LockLine(leader);
        GroupRequest request = WriteOf(session, 1, Prepare(1, Put("B")));
        GroupReply outside = _cluster.Execute(leader, request);
        // As if a lock had refused another write of the entry. Otherwise an empty line looks at no answer.
        leader.State.Transactions.HasRefused = true;
        line.NoteAnswers(request.Batch.Span, outside.Answers.Span);
        Assert.Equal((AnswerStatus.WrongRange, true), (outside.Only().Status, line.IsEmpty));
    }

    [Fact]
    public void A_range_delete_is_told_no_key_to_which_an_older_client_would_narrow_it()
    {
        Replica leader = _cluster.ReplicaOn(_cluster.Leader(HeldCommit.Second), HeldCommit.Second);
        byte[] delete = Operation.DeleteRange(ColumnFamily.Default, KeyRange.Between("m", "p"));
        Assert.Equal((byte)CountAheadStatus.Ready,
            _cluster.Execute(leader, CountAheadRequest.Encode(delete)).Answers.Span[0]);
        OperationAnswer answer =
            _cluster.Execute(leader, WriteOf(_cluster.OpenSession(leader, 10_000), 1, delete)).Only();
        Assert.True(answer is { Status: AnswerStatus.Mismatch, Content: null });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_place_of_a_call_ends_soon_after_it_is_cancelled_or_its_client_is_gone(bool isGone)
    {
        using var cancellation = new CancellationTokenSource();
        var connection = new WrappedConnection(_cluster.Connect());
        BeginDelete(_cluster.CreateWrappedClient(_ => connection), cancellation.Token);
        Running<TransactionResult> later = BeginCommit("n");
        Assert.False(later.HasEnded);
        if (isGone) connection.Handle = (_, _) => new TaskCompletionSource<GroupReply>().Task;
        else cancellation.Cancel();
        _cluster.RunFor(Seconds(isGone ? 0.5 : 0.2));
        Assert.True(later.Result.Committed);
    }

    [Fact]
    public void A_prepare_that_is_sent_again_gets_its_first_answer_although_it_would_have_to_yield()
    {
        var connection = new WrappedConnection(_cluster.Connect());
        KvClient client = _cluster.CreateWrappedClient(_ => connection);
        _cluster.Run(() => client.Transaction().Put("B", "0").Put("n", "0").CommitAsync());
        _cluster.RunFor(Seconds(0.1));
        connection.Handle = async (_, send) =>
        {
            connection.Handle = null;
            await send();
            await Task.Delay(Seconds(0.3), _cluster.Time);
            return GroupReply.Of(GroupReplyStatus.Unknown);
        };
        Running<TransactionResult> commit =
            _cluster.Begin(() => client.Transaction().Put("B", "1").Increment("n").CommitAsync());
        _cluster.RunFor(Seconds(0.05));
        BeginDelete(_cluster.CreateClient());
        _cluster.RunFor(Seconds(0.3));
        Assert.Equal(1, commit.Result.Counters[0]);
    }

    [Fact]
    public void A_prepare_that_does_not_come_back_holds_nobody_up()
    {
        Replica leader = _cluster.ReplicaOn(_cluster.Leader(HeldCommit.Second), HeldCommit.Second);
        GroupRequest once = WriteOf(_cluster.OpenSession(leader, 10_000), 1, Prepare(1, Put("m"), Put("n")));
        Assert.Equal(LockedAnswer.Status, _cluster.Execute(leader, once).Only().Status);
        Assert.True(BeginCommit("n").Result.Committed);
    }

    [Fact]
    public void A_waiting_write_continues_with_a_new_leader()
    {
        Running<TransactionResult> commit = BeginCommit("m");
        _cluster.CrashNode(_cluster.Leader(HeldCommit.Second));
        _held.Release();
        _cluster.RunUntil(() => commit.HasEnded, Seconds(5), "the commit has ended");
        Assert.True(commit.Result.Committed);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void A_line_that_is_longer_than_the_timeout_keeps_committing(int groups)
    {
        // A decision that is in flight at its deadline leaves its lock to the nodes, so they must resolve it.
        StoreCluster cluster = new HeldCommit(groups: groups).Cluster;
        string[] starts =
            [.. cluster.Nodes.Values.First().Ranges.Groups.Select(group => Encoding.UTF8.GetString(group.Start))];
        KvClient client = cluster.CreateClient();
        // A commit takes about 60 ms, so that 85 fit into the timeout. 40 begin in each second.
        cluster.Network.Faults = new NetworkFaults { Delay = (Seconds(0.01), Seconds(0.01)) };
        List<Running<TransactionResult>> commits = [];
        foreach (int number in Enumerable.Range(0, 800))
        {
            StoreTransaction transaction = client.Transaction().Put($"!{number}", "1").Increment($"{starts[1]}/shared");
            if (groups > 2) transaction.Put($"{starts[2]}/{number}", "1");
            commits.Add(cluster.Begin(() => transaction.CommitAsync()));
            cluster.RunFor(Seconds(0.025));
        }
        int late = commits[400..600].Count(commit => commit is { HasEnded: true, Failure: null });
        Assert.True(late >= 30, $"only {late} of the 200 transactions of five seconds have committed: " + string.Join(
            "; ", commits.CountBy(commit => commit.Failure?.Message ?? (commit.HasEnded ? "committed" : "waits"))));
    }

    [Fact]
    public void A_question_with_times_has_the_bytes_of_0_8_0()
    {
        const string Sample = "83" + "01" + "02000000" + "00" + "2C010000" + "A00F0000";
        var question = new LockWaitRequest(new LockTicket(new SessionId(1), 2)) { Times = new(300, 4000) };
        Assert.Equal(Sample, Convert.ToHexString(question.Encode().Batch.Span));
        Assert.True(LockWaitRequest.TryDecode(question.Encode(), out LockWaitRequest read));
        Assert.Equal(question, read);
    }

    [Fact]
    public void Only_the_leader_may_make_a_prepare_yield()
    {
        Replica leader = _cluster.ReplicaOn(_cluster.Leader());
        GroupRequest request = WriteOf(_cluster.OpenSession(leader, 10_000), 1, Operation.Yield.ToArray());
        Assert.Equal(GroupReplyStatus.Malformed, _cluster.Execute(leader, request).Status);
    }

    [Theory]
    [InlineData(FeatureLevel.Release060, AnswerStatus.WrongRange)]
    [InlineData(FeatureLevel.LockLine, AnswerStatus.Committed)]
    internal void Prepares_share_what_they_only_read_from_the_level_of_the_line_on(int level, AnswerStatus expected)
    {
        var group = new TestGroup();
        group.Apply(FeatureLevel.Of(level).Encode(), EntryKind.Level);
        var client = new TestClient(group);
        TransactionCondition key = new(Bytes.Of("k"), 0),
            range = new(Bytes.Of("a"), 0) { Range = RangeRead.Of(default, []) };
        Assert.Equal(AnswerStatus.Committed,
            client.Write(Prepare(1, new TransactionContent { Conditions = { key, range } })).Status);
        Assert.Equal(expected, client.Write(Prepare(2, new TransactionContent { Conditions = { key } })).Status);
        Assert.Equal(expected, client.Write(Prepare(3, new TransactionContent { Conditions = { range } })).Status);
        Assert.Equal(LockedAnswer.Status, client.Write(Prepare(4, Put("b"))).Status);
    }

    [Fact]
    public void Claims_conflict_exactly_if_one_writes_a_key_that_the_other_needs()
    {
        var random = new Random(1);
        GroupState state = new TestGroup().State;
        for (int round = 0; round < 2000; round++)
        {
            (LockClaims one, HashSet<int> reads, HashSet<int> writes) = Draw();
            (LockClaims other, HashSet<int> otherReads, HashSet<int> otherWrites) = Draw();
            bool expected = writes.Overlaps(otherWrites) || writes.Overlaps(otherReads) || reads.Overlaps(otherWrites);
            Assert.True(expected == one.ConflictsWith(other), $"round {round}");
        }

        (LockClaims, HashSet<int>, HashSet<int>) Draw()
        {
            (TransactionContent content, HashSet<int> reads, HashSet<int> writes) = (new(), [], []);
            for (int left = 1 + random.Next(6); left > 0; left--)
            {
                (int family, int start, int length) = (random.Next(2), 1 + random.Next(30), random.Next(8));
                byte[] key = [(byte)start], end = start + length > 30 ? [] : [(byte)(start + length)];
                bool isWrite = random.Next(3) == 0;
                if (isWrite) content.Writes.Add(new(key, key, (ColumnFamily)family));
                else content.Conditions.Add(
                    new(key, 0, Family: (ColumnFamily)family) { Range = length > 0 ? RangeRead.Of(end, []) : null });
                (isWrite ? writes : reads).UnionWith(
                    Enumerable.Range((100 * family) + start, isWrite ? 1 : Math.Max(1, length)));
            }
            return (LockClaims.Of(ParsedOperation.Parse(Prepare(1, content), state.Limits, out _), state)!, reads,
                writes);
        }
    }

    private static WriteOperation Put(string key) => new(Bytes.Of(key), Bytes.Of("1"));

    private static byte[] Prepare(ulong number, params WriteOperation[] writes)
    {
        var content = new TransactionContent();
        content.Writes.AddRange(writes);
        return Prepare(number, content);
    }

    private static byte[] Prepare(ulong number, TransactionContent content) =>
        TransactionStep.Prepare(new TransactionId(1, number), "A"u8, abortCounter: 0, patienceMilliseconds: 1000,
            content);

    private Running<long> BeginDelete(KvClient client, CancellationToken token = default) =>
        BeginAndWait(() => client.DeleteRangeAsync(FromM, ColumnFamily.Default, token));

    private Running<TransactionResult> BeginCommit(string key) =>
        BeginAndWait(() => _held.Other.Transaction().Put("C", "1").Put(key, "1").CommitAsync());

    private Running<T> BeginAndWait<T>(Func<Task<T>> call)
    {
        Running<T> running = _cluster.Begin(call);
        _cluster.RunFor(Seconds(0.1));
        return running;
    }
}
