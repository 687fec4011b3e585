using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.State;

/// <summary>Transactions within one group, and rows with a deadline.</summary>
public sealed class TransactionTests
{
    private readonly TestGroup _group = new TestGroup().Raised();
    private readonly TestClient _client;

    public TransactionTests()
    {
        _client = new TestClient(_group);
        _client.Put("a", "1");
        _client.Put("b", "2");
    }

    [Fact]
    public void A_transaction_writes_everything_if_all_conditions_hold_and_otherwise_nothing()
    {
        Answer done = Transact(t => t.RequireVersion("a", 2).RequireValue("b", "2").RequireAbsent("c")
            .Put("a", "5").Put("c", "6").Delete("b"));
        Assert.Equal((AnswerStatus.Committed, new FoundVersion(4)), (done.Status, done.Version));
        Assert.Equal(("5", null, "6"), (_group.Get("a").Value, _group.Get("b").Value, _group.Get("c").Value));

        (Func<StoreTransaction, StoreTransaction> Condition, long Found)[] wrong =
        [
            (t => t.RequireVersion("a", 3), 4), (t => t.RequireAbsent("a"), 4), (t => t.RequireValue("a", "4"), 4),
            (t => t.RequireVersion("b", 3), 0), (t => t.RequireValue("b", ""), 0),
        ];
        uint before = Digest(_group);
        foreach ((Func<StoreTransaction, StoreTransaction> condition, long found) in wrong)
        {
            Answer refused = Transact(t => condition(t.RequireAbsent("d")).RequireAbsent("a").Put("d", "7").Put("a", "7"));
            Assert.Equal((AnswerStatus.Conflict, new FoundVersion(found, 1)), (refused.Status, refused.Version));
            Assert.Equal(("5", null), (_group.Get("a").Value, _group.Get("d").Value));
        }
        Assert.NotEqual(before, Digest(_group));
    }

    [Fact]
    public void Conditions_see_the_state_before_the_first_write_and_writes_follow_each_other()
    {
        Assert.Equal(AnswerStatus.Committed, Transact(t => t.RequireVersion("a", 2).Put("a", "x").Delete("a").Put("a", "y")
            .RequireVersion("a", 2)).Status);
        Assert.Equal("y", _group.Get("a").Value);
    }

    [Fact]
    public void A_transaction_without_writes_does_not_use_up_a_version()
    {
        Assert.Equal(new FoundVersion(3), Transact(t => t.RequireVersion("a", 2)).Version);
        Assert.Equal(new FoundVersion(4), Transact(t => t.Delete("none")).Version);
    }

    [Fact]
    public void A_transaction_with_a_key_or_a_condition_of_another_group_changes_nothing()
    {
        TestGroup upper = MergeTests.Split(_group, "m"u8, new GroupId(8));
        Assert.Equal(AnswerStatus.WrongRange, Transact(t => t.Put("a", "x").Put("z", "x")).Status);
        Assert.Equal(AnswerStatus.WrongRange, Transact(t => t.RequireAbsent("z").Put("a", "x")).Status);
        Assert.Equal("1", _group.Get("a").Value);
        Assert.Equal(AnswerStatus.NotFound, upper.Get("z").Status);
    }

    [Fact]
    public void A_retry_gets_the_first_answer_also_from_a_restored_replica_and_after_a_merge()
    {
        SessionId session = _group.Open(60_000);
        byte[] append = Encode(t => t.RequireVersion("a", 2).Put("a", "x"));
        byte[] conflict = Encode(t => t.RequireAbsent("z").RequireVersion("b", 9));
        Answer first = _group.Write(session, 1, 1, append);
        Answer second = _group.Write(session, 30, 1, conflict);
        Assert.Equal((new FoundVersion(4), new FoundVersion(3, 1)), (first.Version, second.Version));
        TestGroup upper = MergeTests.Split(_group, "m"u8, new GroupId(8));
        var restored = new TestGroup(SnapshotTests.Copy(_group.State.Snapshot()));
        Assert.Equal(Digest(_group), Digest(restored));
        MergeTests.Merge(_group, upper, new MergeId(1));
        foreach (TestGroup group in new[] { restored, upper, new TestGroup(SnapshotTests.Copy(upper.State.Snapshot())) })
        {
            Answer again = group.Write(session, 1, 1, append);
            Assert.Equal((first.Status, first.Version), (again.Status, again.Version));
            again = group.Write(session, 30, 1, conflict);
            Assert.Equal((second.Status, second.Version), (again.Status, again.Version));
            Assert.Equal("x", group.Get("a").Value);
        }
    }

    [Fact]
    public void The_merge_content_has_the_size_that_the_source_measured()
    {
        Transact(t => t.RequireAbsent("z").Put("z", "1", TimeSpan.FromSeconds(5)).Put("y", "1"));
        _group.Unsessioned(Operation.Freeze(new MergeId(1), new GroupId(9), _group.State.Descriptor.RangeVersion));
        Assert.Equal(MergeContent.Of(new MergeId(1), _group.State.Snapshot()).Bytes.Length, _group.State.MergeContentBytes());
    }

    [Fact]
    public void Malformed_and_oversized_transactions_are_refused()
    {
        Assert.Equal(AnswerStatus.Malformed, _client.Write([(byte)OperationKind.Transaction, 0, 0]).Status);
        byte[] whole = Encode(t => t.RequireVersion("a", 2).RequireValue("b", "2").Put("c", "1", TimeSpan.FromDays(1)).Delete("d"));
        for (int length = 1; length < whole.Length; length++)
            Assert.Equal(AnswerStatus.Malformed, _client.Write(whole[..length]).Status);
        Assert.Equal(AnswerStatus.Malformed, _client.Write([.. whole, 0]).Status);
        Assert.Equal(AnswerStatus.KeyTooLarge, Transact(t => t.RequireAbsent(new string('k', 5000))).Status);
        Assert.Equal(AnswerStatus.ValueTooLarge, Transact(t => t.Put("k", new string('v', (1 << 20) + 1))).Status);
        Assert.Equal(AnswerStatus.Committed, _client.Write(whole).Status);
    }

    [Fact]
    public void A_row_with_a_deadline_is_there_until_an_entry_removes_it()
    {
        _group.Unsessioned(Operation.AdvanceTime(1000));
        Transact(t => t.Put("c", "1", TimeSpan.FromMilliseconds(499.5)).Put("d", "1", TimeSpan.FromSeconds(9)).Put("e", "1"));
        Assert.Equal(TimeSpan.FromMilliseconds(500), _group.Row("c").Version.TimeLeft);
        Assert.Null(_group.Row("e").Version.TimeLeft);
        Assert.Equal(1500, _group.State.NextDeadlineMilliseconds);
        long version = _group.State.LastVersion;
        _group.Unsessioned(Operation.Expire(1499, 10));
        Assert.Equal((version, "1"), (_group.State.LastVersion, _group.Get("c").Value));
        _group.Unsessioned(Operation.AdvanceTime(1501));
        Assert.Equal(TimeSpan.Zero, _group.Row("c").Version.TimeLeft);
        _group.Unsessioned(Operation.Expire(1501, 10));
        Assert.Equal((version + 1, null), (_group.State.LastVersion, _group.Get("c").Value));
        Assert.Equal("1", _group.Get("d").Value);
        // A row that is written again without a deadline does not expire.
        _client.Write(Operation.Append(0, "d"u8, "2"u8));
        _group.Unsessioned(Operation.Expire(1_000_000, 10));
        Assert.Equal("12", _group.Get("d").Value);
        Assert.Equal(1_000_000, _group.State.GroupTimeMilliseconds);
    }

    [Fact]
    public void Expiry_removes_at_most_the_requested_number_of_rows_lowest_keys_first()
    {
        Transact(t =>
        {
            for (int i = 0; i < 300; i++) t.Put($"x{i:D3}", "1", TimeSpan.FromMilliseconds(1000 - i));
            return t;
        });
        var restored = new TestGroup(SnapshotTests.Copy(_group.State.Snapshot()));
        foreach (TestGroup group in new[] { _group, restored }) group.Unsessioned(Operation.Expire(900, 150));
        // 200 rows are due. Those with the lowest keys are removed first.
        Assert.Equal((100, 0, 50), (_group.Scan("x", "x100").Rows.Count, _group.Scan("x100", "x250").Rows.Count,
            _group.Scan("x250", "y").Rows.Count));
        Assert.Equal(Digest(_group), Digest(restored));
    }

    [Fact]
    public void Deadlines_are_converted_to_the_other_groups_time_in_a_split_or_merge()
    {
        Transact(t => t.Put("z", "1", TimeSpan.FromSeconds(10)).Put("y", "1", TimeSpan.FromSeconds(3)));
        TestGroup upper = MergeTests.Split(_group, "m"u8, new GroupId(8));
        Assert.Equal(TimeSpan.FromSeconds(10), upper.Row("z").Version.TimeLeft);
        _group.Unsessioned(Operation.AdvanceTime(50_000));
        upper.Unsessioned(Operation.AdvanceTime(4000));
        MergeTests.Merge(upper, _group, new MergeId(1));
        Assert.Equal((TimeSpan.FromSeconds(6), TimeSpan.FromMilliseconds(0)),
            (_group.Row("z").Version.TimeLeft, _group.Row("y").Version.TimeLeft));
        _group.Unsessioned(Operation.Expire(50_000, 10));
        Assert.Equal(("1", null), (_group.Get("z").Value, _group.Get("y").Value));
    }

    private static uint Digest(TestGroup group) => group.State.Snapshot().Digest();

    private static byte[] Encode(Func<StoreTransaction, StoreTransaction> build)
    {
        StoreTransaction transaction = build(new StoreTransaction(null!));
        return Operation.Transaction(transaction.Conditions, transaction.Writes);
    }

    private Answer Transact(Func<StoreTransaction, StoreTransaction> build) => _client.Write(Encode(build));

    [Fact]
    public void A_guarded_put_has_the_bytes_of_its_transaction()
    {
        byte[] key = [1, 2, 3];
        (TransactionCondition row, TransactionCondition guard) = (new(key, 300), new(key.AsMemory(..2), 0));
        var put = new WriteOperation(key, new byte[5000]);
        Assert.Equal(Operation.Transaction([row, guard], [put]), Operation.GuardedPut(row, guard, put));
    }
}
