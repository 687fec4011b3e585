using Xunit;

namespace Orleans.Raft.KeyValue.Tests.State;

/// <summary>A group prefetches the rows of a batch of reads, several at a time. This must change no answer.</summary>
public sealed class LongReadBatchTests
{
    private const int Keys = 500;

    [Theory]
    [InlineData(2)]
    [InlineData(RowHints.Most)]
    [InlineData(RowHints.Most + 1)]
    [InlineData(5 * RowHints.Most)]
    public void Reads_get_the_same_answers_in_one_batch_as_in_separate_batches(int reads)
    {
        TestGroup group = new TestGroup(end: "9").Raised();
        var client = new TestClient(group);
        for (int key = 0; key < Keys; key += 2) client.Put($"{key}", $"value of {key}");
        var random = new Random(reads);
        var batch = new ReadBatchWriter();
        List<Answer> expected = [.. Enumerable.Range(0, reads).Select(_ => AddAndRead(random, batch, group))];

        var answers = new AnswerBatchWriter();
        group.State.Read(batch.ToArray(), answers);
        Assert.Equal(expected.Select(Describe), Answer.All(answers.ToArray()).Select(Describe));
    }

    /// <summary>Reads and writes share the prefetching, and only one replica of a group serves a read.</summary>
    [Fact]
    public void A_replica_that_serves_reads_keeps_the_same_state_as_one_that_serves_none()
    {
        TestGroup reader = new TestGroup().Raised(), other = new TestGroup().Raised();
        SessionId session = reader.Open();
        other.Open();
        var random = new Random(1);
        ulong sequence = 0;
        for (int round = 0; round < 50; round++)
        {
            var reads = new ReadBatchWriter();
            var entry = new CommandBatchWriter();
            ulong first = sequence + 1;
            for (int left = random.Next(1, 2 * RowHints.Most); left > 0; left--)
            {
                byte[] key = Bytes.Of($"{random.Next(Keys)}");
                reads.AddGet(ColumnFamily.Default, key);
                entry.Add(session, ++sequence, first, random.Next(3) == 0
                    ? Operation.Delete(ColumnFamily.Default, key)
                    : Operation.Put(ColumnFamily.Default, key, Bytes.Of($"{round:D2}")));
            }
            reader.State.Read(reads.ToArray(), new AnswerBatchWriter());
            Assert.Equal(other.Apply(entry.ToArray()), reader.Apply(entry.ToArray()));
        }
        Assert.Equal(other.State.Snapshot().Digest(), reader.State.Snapshot().Digest());
    }

    /// <summary>
    /// Adds a random read to the batch, and returns the answer that it gets alone. Its key may be missing, too large,
    /// outside the group's range or in an empty family.
    /// </summary>
    private static Answer AddAndRead(Random random, ReadBatchWriter batch, TestGroup group)
    {
        ColumnFamily family = random.Next(8) == 0 ? ColumnFamily.Lock : ColumnFamily.Default;
        string key = random.Next(20) == 0 ? new('1', group.State.Limits.MaxKeyBytes + 2) : $"{random.Next(Keys)}";
        switch (random.Next(4))
        {
            case 0:
                batch.AddScan(family, Bytes.Of(key), Bytes.Of("9"), limit: 3, reverse: false, maxBytes: 0);
                return group.Scan(key, "9", limit: 3, family: family);
            case 1:
                batch.AddRow(family, Bytes.Of(key));
                return group.Row(key, family);
            default:
                batch.AddGet(family, Bytes.Of(key));
                return group.Get(key, family);
        }
    }

    private static string Describe(Answer answer) => $"{answer.Status} {answer.Value} {answer.Version} {answer.Keys}";
}
