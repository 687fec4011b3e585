using Orleans.Raft.Node;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.State;

/// <summary>A command may move or remove a row that a later command of the same entry uses.</summary>
public sealed class LongEntryTests
{
    [Theory]
    [InlineData(1, 5)]
    [InlineData(2, 150)]
    [InlineData(3, 1500)]
    public void Commands_have_the_same_effect_in_one_entry_as_in_separate_entries(int seed, int keys)
    {
        var random = new Random(seed);
        TestGroup together = new TestGroup().Raised(), apart = new TestGroup().Raised();
        SessionId session = together.Open();
        var client = new TestClient(apart);
        var entry = new CommandBatchWriter();
        List<(uint Digest, GroupStateSnapshot Snapshot)> kept = [];
        ulong sequence = 0;
        for (int round = 0; round < 120; round++)
        {
            // The map grows and shrinks in turn, so that leaves are split and merged.
            int deletesPercent = round / 30 % 2 == 0 ? 5 : 90;
            List<Answer> expected = [];
            entry.Reset();
            ulong first = sequence + 1;
            for (int left = random.Next(1, 192); left > 0; left--)
            {
                byte[] operation = Draw(random, keys, deletesPercent);
                entry.Add(session, ++sequence, first, operation);
                expected.Add(client.Write(operation));
            }
            Assert.Equal(expected.Select(Describe), Answer.All(together.Apply(entry.ToArray())).Select(Describe));
            Assert.Equal(apart.State.KeyValueBytes, together.State.KeyValueBytes);
            if (round % 10 != 9) continue;
            Assert.Equal(RowsOf(apart, keys), RowsOf(together, keys));
            GroupStateSnapshot snapshot = together.State.Snapshot();
            kept.Add((snapshot.Digest(), snapshot));
        }
        Assert.All(kept, earlier => Assert.Equal(earlier.Digest, earlier.Snapshot.Digest()));
    }

    [Fact]
    public void A_put_is_kept_although_an_earlier_command_merged_its_leaf_away()
    {
        TestGroup group = new TestGroup().Raised();
        var client = new TestClient(group);
        // Ascending keys fill one leaf and start a second one, which gets only the last key.
        string[] keys = [.. Enumerable.Range(0, MapNode.Capacity + 1).Select(number => $"{number:D3}")];
        foreach (string key in keys) client.Put(key, "old");
        // One more delete will make the first leaf small enough to take in the second.
        foreach (string key in keys[MapNode.MergeBelow..^1]) client.Delete(key);

        SessionId session = group.Open();
        var entry = new CommandBatchWriter();
        entry.Add(session, 1, 1, Operation.Delete(ColumnFamily.Default, Bytes.Of(keys[0])));
        entry.Add(session, 2, 1, Operation.Put(ColumnFamily.Default, Bytes.Of(keys[^1]), Bytes.Of("new")));
        group.Apply(entry.ToArray());
        // Both leaves hold the same array, so only the version shows which of them was written.
        Answer row = group.Row(keys[^1]);
        Assert.Equal(("new", group.State.LastVersion), (row.Value, row.Version.Version));
    }

    private static byte[] Draw(Random random, int keys, int deletesPercent)
    {
        ColumnFamily family = random.Next(8) == 0 ? ColumnFamily.Lock : ColumnFamily.Default;
        byte[] key = Bytes.Of($"{random.Next(keys)}");
        byte[] value = Bytes.Of($"{random.Next(5, 100)}");
        if (random.Next(100) < deletesPercent) return Operation.Delete(family, key);
        return random.Next(20) switch
        {
            0 => Operation.Append(family, key, value),
            1 => Operation.CompareAndSet(family, key, expected: null, value),
            2 => Operation.Batch([new(key, value, family), new(Bytes.Of($"{random.Next(keys)}"), value)]),
            _ => Operation.Put(family, key, value),
        };
    }

    private static string Describe(Answer answer) => $"{answer.Status} {answer.Value} {answer.Version}";

    private static IEnumerable<string> RowsOf(TestGroup owner, int keys) =>
        from family in new[] { ColumnFamily.Default, ColumnFamily.Lock }
        from key in Enumerable.Range(0, keys)
        select Describe(owner.Row($"{key}", family));
}
