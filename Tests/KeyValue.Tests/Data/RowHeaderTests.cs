using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.Data;

/// <summary>Tests the versions and deadlines that a map stores with its values.</summary>
public sealed class RowHeaderTests
{
    [Theory]
    [InlineData(1, 40)]
    [InlineData(2, 300)]
    [InlineData(3, 6000)]
    public void Each_value_keeps_its_version_and_deadline_whatever_happens_to_the_map(int seed, int keys)
    {
        var random = new Random(seed);
        byte[][] pool = [.. Enumerable.Range(0, keys).Select(_ => Bytes.RandomKey(random))];
        var map = new OrderedMap();
        var model = new SortedDictionary<byte[], RowHeader>(NaiveByteOrder.Instance);
        for (int round = 0; round < Effort.Scaled(12); round++)
        {
            for (int i = 0; i < keys; i++) Change(map, model, pool[random.Next(keys)], random);
            OrderedMapSnapshot snapshot = map.Snapshot();
            KeyValuePair<byte[], RowHeader>[] then = [.. model];
            for (int i = 0; i < keys / 4; i++) Change(map, model, pool[random.Next(keys)], random);
            Require(map.Cursor(), [.. model]);
            Require(snapshot.Cursor(), then);
            Assert.Equal(model.Values.Count(header => header.DeadlineMilliseconds > 0), map.CountDeadlines());

            OrderedMap upper = map.CutFrom(pool[random.Next(keys)]);
            int below = map.Count;
            Require(map.Cursor(), [.. model.Take(below)]);
            Require(upper.Cursor(), [.. model.Skip(below)]);
            RequireDue(map, model.Take(below), random);
            RequireDue(upper, model.Skip(below), random);
            map.Join(upper, isAbove: true);
            Require(map.Cursor(), [.. model]);
            RequireDue(map, model, random);
        }
    }

    [Fact]
    public void A_map_without_deadlines_finds_nothing_due_without_searching()
    {
        var map = new OrderedMap();
        for (int i = 0; i < 1000; i++) map.Set(Bytes.Of($"{i}"), [1], new RowHeader(5));
        Assert.Equal(long.MaxValue, map.EarliestDeadline);
        map.Set("k"u8, [1], new RowHeader(6, 70));
        Assert.Equal(70, map.EarliestDeadline);
        map.Set("k"u8, [1], new RowHeader(7));
        // EarliestDeadline may still show the removed deadline. The next search for expired rows corrects it.
        Assert.Empty(Due(map, 70, 10));
        Assert.Equal(long.MaxValue, map.EarliestDeadline);
    }

    [Fact]
    public void A_row_that_splits_the_only_leaf_is_found_when_it_is_due()
    {
        var map = new OrderedMap();
        for (int i = 0; i < MapNode.Capacity; i++) map.Set(Bytes.Of($"{i}"), [1], new RowHeader(5));
        map.Set("k"u8, [1], new RowHeader(6, 70));
        Assert.Single(Due(map, 70, 10));
    }

    [Fact]
    public void Deadlines_are_shifted_to_another_groups_time_and_remain_set()
    {
        var map = new OrderedMap();
        map.Set("a"u8, [], new RowHeader(1, 100));
        map.Set("b"u8, [], new RowHeader(1, long.MaxValue - 1));
        map.Set("c"u8, [], new RowHeader(1));
        map.ShiftDeadlines(-150);
        Assert.Equal(1, map.EarliestDeadline);
        map.ShiftDeadlines(200);
        Assert.Equal(["a"], Due(map, 201, 10));
        Assert.Equal(["a", "b"], Due(map, long.MaxValue - 1, 10));
    }

    private static void Change(OrderedMap map, SortedDictionary<byte[], RowHeader> model, byte[] key, Random random)
    {
        if (random.Next(4) == 0)
        {
            Assert.Equal(model.Remove(key), map.Remove(key));
            return;
        }
        // Most leaves have no row with a deadline.
        long deadline = key[^1] % 8 == 0 ? random.Next(1, 1000) : 0;
        var header = new RowHeader((ulong)random.NextInt64(), deadline);
        Assert.Equal(!model.ContainsKey(key), map.Set(key, Bytes.Random(random, 8), header));
        model[key] = header;
    }

    private static void Require(OrderedMapCursor cursor, KeyValuePair<byte[], RowHeader>[] rows)
    {
        bool found = cursor.SeekFirst();
        foreach ((byte[] key, RowHeader header) in rows)
        {
            Assert.True(found);
            Assert.Equal(key, cursor.Key);
            Assert.Equal(header, cursor.Header);
            found = cursor.MoveNext();
        }
        Assert.False(found);
    }

    private static void RequireDue(OrderedMap map, IEnumerable<KeyValuePair<byte[], RowHeader>> rows, Random random)
    {
        KeyValuePair<byte[], RowHeader>[] timed = [.. rows.Where(row => row.Value.DeadlineMilliseconds > 0)];
        for (int look = 0; look < 5; look++)
        {
            int time = random.Next(1, 1000), most = random.Next(1, 50);
            var found = new List<byte[]>();
            map.FindDue(time, most, found);
            Assert.Equal(timed.Where(row => row.Value.DeadlineMilliseconds <= time).Take(most).Select(row => row.Key), found);
            long earliest = timed.Select(row => row.Value.DeadlineMilliseconds).DefaultIfEmpty(long.MaxValue).Min();
            Assert.True(map.EarliestDeadline <= earliest);
        }
    }

    private static string[] Due(OrderedMap map, long time, int most)
    {
        var found = new List<byte[]>();
        map.FindDue(time, most, found);
        return [.. found.Select(key => Bytes.Text(key))];
    }
}
