using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.State;

/// <summary>How one group applies range deletes and answers counts.</summary>
public sealed class RangeDeleteStateTests
{
    [Fact]
    public void A_group_below_the_level_of_range_deletes_changes_nothing()
    {
        var group = new TestGroup();
        group.Apply(FeatureLevel.Of(FeatureLevel.Versions).Encode(), EntryKind.Level);
        var client = new TestClient(group);
        client.Put("a", "1");
        Assert.Equal(AnswerStatus.Malformed, client.Write(Delete("", "")).Status);
        Assert.Equal(1, group.State.KeyCount);
    }

    [Theory]
    [InlineData("a", "d", AnswerStatus.WrongRange)]
    [InlineData("c", "", AnswerStatus.WrongRange)]
    [InlineData("d", "d", AnswerStatus.Malformed)]
    [InlineData("d", "c", AnswerStatus.Malformed)]
    internal void A_range_that_is_empty_or_not_the_group_s_own_is_refused(string start, string end, AnswerStatus status)
    {
        TestGroup group = new TestGroup(start: "b", end: "m").Raised();
        var client = new TestClient(group);
        client.Put("c", "1");
        Assert.Equal((status, 1), (client.Write(Delete(start, end)).Status, group.State.KeyCount));
    }

    [Fact]
    public void A_snapshot_keeps_the_answer_even_if_it_exceeds_the_last_version()
    {
        TestGroup group = new TestGroup().Raised();
        SessionId session = group.Open();
        group.Write(session, 1, 1, Operation.Batch([.. "abcdefgh".Select(key => new WriteOperation(Bytes.Of($"{key}"), [1]))]));
        Assert.Equal(8, group.Write(session, 2, 2, Delete("", "")).Version.Version);
        group.Write(session, 3, 2, Operation.Put(ColumnFamily.Default, "a"u8, "later"u8));

        using GroupStateSnapshot snapshot = group.State.Snapshot();
        using var encoder = new GroupStateEncoder(snapshot);
        var decoder = new GroupStateDecoder(group.State.Limits);
        byte[] piece = new byte[100];
        for (int filled = encoder.Fill(piece); filled > 0; filled = encoder.Fill(piece)) decoder.Add(piece.AsSpan(0, filled));
        var copy = new TestGroup(decoder.Complete());
        Assert.Equal(8, copy.Write(session, 2, 2, Delete("", "")).Version.Version);
        Assert.Equal("later", copy.Get("a").Value);
    }

    [Fact]
    public void An_entry_deletes_only_its_first_range()
    {
        TestGroup group = new TestGroup().Raised();
        SessionId session = group.Open();
        var entry = new CommandBatchWriter();
        entry.Add(session, 1, 1, Operation.Put(ColumnFamily.Default, "a"u8, []));
        entry.Add(session, 2, 1, Delete("a", "b"));
        entry.Add(session, 3, 1, Operation.Put(ColumnFamily.Default, "b"u8, []));
        entry.Add(session, 4, 1, Delete("b", "c"));
        Assert.Equal([AnswerStatus.Ok, AnswerStatus.Counted, AnswerStatus.Ok, AnswerStatus.Busy],
            Answer.All(group.Apply(entry.ToArray())).Select(answer => answer.Status));
        Assert.Equal(1, group.Write(session, 4, 4, Delete("b", "c")).Version.Version);
    }

    [Fact]
    public void A_batch_of_counts_reads_no_more_than_a_batch_of_scans()
    {
        var limits = new StoreLimits { MaxKeyBytes = 8, MaxValueBytes = 100, MaxBatchBytes = 1000, ScanPageBytes = 400 };
        TestGroup group = new TestGroup(limits).Raised();
        var client = new TestClient(group);
        for (int i = 0; i < 10; i++) client.Put($"k{i}", new string('v', 98));
        var reads = new ReadBatchWriter();
        for (int i = 0; i < 4; i++) reads.AddRange(ColumnFamily.Default, "k"u8, "l"u8, 0, ReadBatchWriter.CountOnly, 0);
        var answers = new AnswerBatchWriter();
        group.State.Read(reads.ToArray(), answers);
        OperationAnswer[] read = OperationAnswer.ReadAll(answers.ToArray());
        Assert.All(read[..3], answer => Assert.Equal((4, "k4"), (answer.Version.Version, Bytes.Text(answer.Content))));
        Assert.Equal(AnswerStatus.Busy, read[3].Status);
    }

    [Fact]
    public void After_many_large_deletes_a_watcher_that_missed_one_still_starts_again()
    {
        var ring = new ChangeRing(0, new ChangeBudget(long.MaxValue));
        for (int version = 1; version <= 200; version++)
            ring.NoteUnknown([(byte)(version * 7), 1], [(byte)(version * 7), 2], version);
        for (int version = 1; version <= 200; version++)
            Assert.False(ReachesBack([(byte)(version * 7), 1], [(byte)(version * 7), 2], version - 1));
        Assert.True(ReachesBack([7], [8], 199));

        bool ReachesBack(byte[] start, byte[] end, long version) =>
            ring.Find(new WatchedRanges([new KeyRange(start, end)]), version, long.MaxValue, out _) is not null;
    }

    private static byte[] Delete(string start, string end) =>
        Operation.DeleteRange(ColumnFamily.Default, KeyRange.Between(start, end));
}
