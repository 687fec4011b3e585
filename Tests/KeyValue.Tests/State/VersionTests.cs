using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.State;

/// <summary>Tests the versions of rows, and the feature level at which a group starts to assign them.</summary>
public sealed class VersionTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_version_of_a_key_only_grows_whatever_happens_to_it_and_its_group(int seed)
    {
        var random = new Random(seed);
        // The highest version that each key has had in either of two neighbouring groups.
        var highest = new Dictionary<string, long>();
        TestGroup lower = new TestGroup().Raised();
        lower.Open(60_000);
        TestGroup upper = MergeTests.Split(lower, "m"u8, new GroupId(100));
        int removed = 0;
        for (uint round = 1; round < Effort.Of(15, thorough: 40); round++)
        {
            for (int i = 0; i < 60; i++)
            {
                string key = $"{(char)('a' + random.Next(26))}";
                TestGroup owner = lower.State.Descriptor.Contains(Bytes.Of(key)) ? lower : upper;
                if (random.Next(3) == 0 && owner.Get(key).Status == AnswerStatus.Value) removed++;
                Write(owner, key, random);
                if (owner.Row(key) is not { Status: AnswerStatus.Row } row) continue;
                Assert.True(row.Version.Version > highest.GetValueOrDefault(key), $"{key} has {row.Version.Version} again");
                highest[key] = row.Version.Version;
            }
            // The busier group is not always the target of the merge.
            for (int i = random.Next(100); i > 0; i--) Write(random.Next(2) == 0 ? lower : upper, null, random);
            if (random.Next(2) == 0) (lower, upper) = (upper, lower);
            MergeTests.Merge(upper, lower, new MergeId(round));
            upper = MergeTests.Split(lower, Bytes.Of($"{(char)('b' + random.Next(24))}"), new GroupId(100 + round));
        }
        Assert.True(removed > 50);
    }

    [Fact]
    public void All_rows_of_one_command_share_a_version_and_the_next_command_gets_the_next_version()
    {
        TestGroup group = new TestGroup().Raised();
        var client = new TestClient(group);
        client.Put("a", "1");
        client.Write(Operation.Batch([new(Bytes.Of("b"), Bytes.Of("1")), new(Bytes.Of("c"), Bytes.Of("1"))]));
        client.Write(Operation.Append(0, "a"u8, "2"u8));
        Assert.Equal([4L, 3, 3], new[] { "a", "b", "c" }.Select(key => group.Row(key).Version.Version));
        client.Write(Operation.CompareAndSet(0, "a"u8, "no"u8.ToArray(), null));
        client.Write(Operation.CompareAndSet(0, "a"u8, "12"u8.ToArray(), "3"u8.ToArray()));
        Assert.Equal(5, group.Row("a").Version.Version);
        Assert.Equal(AnswerStatus.NotFound, group.Row("d").Status);
        Assert.Equal(AnswerStatus.WrongRange, new TestGroup(start: "m").Row("a").Status);
    }

    [Fact]
    public void Until_its_feature_level_rises_a_group_assigns_no_versions_and_writes_the_old_snapshot_format()
    {
        var group = new TestGroup();
        var client = new TestClient(group);
        client.Put("a", "1");
        Assert.Equal(AnswerStatus.Busy, group.Row("a").Status);
        Assert.Equal(0, group.State.LastVersion);
        byte[] before = Head(group);
        Assert.Equal(3, before[4]);
        // This is how older programs answer an unknown command.
        Assert.Equal(AnswerStatus.Malformed, client.Write(Operation.Transaction([], [new(Bytes.Of("a"), null)])).Status);
        Assert.Equal(AnswerStatus.Malformed, client.Write([200, 1, 2]).Status);
        Assert.Equal(AnswerStatus.Malformed, group.Unsessioned(Operation.Expire(5, 5)).Status);
        group.Raised();
        Assert.Equal(4, Head(group)[4]);
        Assert.Equal(1, group.Row("a").Version.Version);
        client.Put("b", "1");
        Assert.Equal(2, group.Row("b").Version.Version);

        static byte[] Head(TestGroup group)
        {
            byte[] head = new byte[12];
            new GroupStateEncoder(group.State.Snapshot()).Fill(head);
            return head;
        }
    }

    /// <summary>
    /// A snapshot written by an older program contains no row versions, whichever log entries it covers.
    /// </summary>
    [Fact]
    public void Replicas_that_begin_with_old_snapshots_of_different_entries_agree_on_every_version()
    {
        var random = new Random(5);
        var group = new TestGroup();
        group.Open(60_000);
        TestGroup[] replicas = [group];
        for (int i = 0; i < 200; i++)
        {
            if (i % 50 == 0) replicas = [.. replicas, new TestGroup(SnapshotTests.Copy(group.State.Snapshot()))];
            if (i == 160) foreach (TestGroup replica in replicas) replica.Raised();
            byte[] payload = StateModel.RandomBatch(group, random, 50);
            foreach (TestGroup replica in replicas) replica.Apply(payload);
        }
        Assert.Equal(5, replicas.Length);
        Assert.True(group.State.LastVersion > 10);
        Assert.Single(replicas.Select(replica => replica.State.Snapshot().Digest()).Distinct());
    }

    [Fact]
    public void Groups_of_different_levels_can_be_merged_in_either_direction()
    {
        foreach (bool raisesSource in new[] { true, false })
        {
            (TestGroup source, TestGroup target) = MergeTests.Pair();
            (raisesSource ? source : target).Raised();
            new TestClient(raisesSource ? source : target).Put(raisesSource ? "y" : "b", "1");
            MergeTests.Merge(source, target, new MergeId(1));
            Assert.Equal(FeatureLevel.Highest, target.State.Level);
            Assert.Equal(1, target.Row("z").Version.Version);
            new TestClient(target).Put("z", "2");
            Assert.Equal(3, target.Row("z").Version.Version);
        }
    }

    [Fact]
    public void A_level_entry_does_not_change_the_content_of_a_frozen_group()
    {
        (TestGroup source, TestGroup target) = MergeTests.Pair();
        List<byte[]> steps = MergeTests.Steps(source, target, new MergeId(1), 100);
        source.Raised();
        Assert.Equal(FeatureLevel.First, source.State.Level);
        target.Unsessioned(Operation.Abandon(new MergeId(1)));
        source.Unsessioned(Operation.Thaw(new MergeId(1)));
        Assert.Equal(FeatureLevel.Highest, source.Raised().State.Level);
        Assert.True(steps.Count > 2);
    }

    [Fact]
    public void A_replica_stops_at_an_unsupported_entry_and_names_the_version_that_it_needs()
    {
        TestGroup group = new TestGroup().Raised();
        var newer = new FeatureLevel(FeatureLevel.Highest.Number + 1, "3.1.0");
        string message = Assert.Throws<InvariantViolationException>(() => group.Apply(newer.Encode(), EntryKind.Level)).Message;
        Assert.Contains("needs version 3.1.0", message, StringComparison.Ordinal);
        SessionId session = group.Open();
        message = Assert.Throws<InvariantViolationException>(() => group.Write(session, 1, 1, [99])).Message;
        Assert.Contains("kind 99", message, StringComparison.Ordinal);
        Assert.Throws<InvariantViolationException>(() => group.Apply(default, (EntryKind)5));
        Assert.Throws<InvariantViolationException>(() => group.Apply(new byte[] { 0 }, EntryKind.Level));
    }

    [Fact]
    public void A_snapshot_of_a_newer_program_is_refused_with_the_version_that_reads_it()
    {
        var snapshot = new TestGroup().Raised().State.Snapshot();
        byte[] content = new byte[1000];
        int length = new GroupStateEncoder(snapshot).Fill(content);
        byte[] level = FeatureLevel.Highest.Encode();
        int at = content.AsSpan().IndexOf(level);
        content[at]++;
        var decoder = new GroupStateDecoder(new StoreLimits());
        string message = Assert.Throws<InvalidDataException>(() => decoder.Add(content.AsSpan(0, length))).Message;
        Assert.Contains($"needs version {FeatureLevel.Highest.Program}", message, StringComparison.Ordinal);
    }

    [Fact]
    public void Row_changes_are_collected_only_for_a_watcher()
    {
        TestGroup group = new TestGroup().Raised();
        SessionId session = group.Open();
        var batch = new CommandBatchWriter();
        batch.Add(session, 1, 1, Operation.Put(0, "a"u8, "1"u8));
        batch.Add(session, 2, 1, Operation.Append(0, "a"u8, "2"u8));
        batch.Add(session, 3, 1, Operation.Delete(0, "none"u8));
        batch.Add(session, 2, 1, Operation.Append(0, "a"u8, "2"u8));
        batch.Add(session, 4, 1, Operation.Batch([new(Bytes.Of("b"), Bytes.Of("3"), ColumnFamily.Write), new(Bytes.Of("a"), null)]));
        var changes = new RowChanges();
        var entry = new LogEntry(new Term(1), group.State.LastApplied.Index.Next(), EntryKind.Command, batch.ToArray());
        EntryEffects effects = group.State.Apply(entry, null, changes);
        Assert.Equal((5, null, null), (effects.Commands, effects.SplitOff, effects.MergeStep));
        Assert.Equal(["Default a=1 @2", "Default a=12 @3", "Write b=3 @5", "Default a= @5"], changes.All.Select(change =>
            $"{change.Family} {Bytes.Text(change.Key.Span)}={Bytes.Text(change.Value.GetValueOrDefault().Span)} @{change.Version}"));
    }

    private static void Write(TestGroup group, string? key, Random random)
    {
        byte[] at = key is null ? [.. group.State.Descriptor.Start, 1] : Bytes.Of(key);
        SessionId session = group.Open(1000);
        Answer answer = group.Write(session, 1, 1, random.Next(4) switch
        {
            0 => Operation.Delete(0, at),
            1 => Operation.Append(0, at, "x"u8),
            2 => Operation.Transaction([], [new(at, Bytes.Of("t"))]),
            _ => Operation.Put(0, at, "p"u8),
        });
        Assert.True(answer.Status is AnswerStatus.Ok or AnswerStatus.Committed, $"{answer.Status}");
    }
}
