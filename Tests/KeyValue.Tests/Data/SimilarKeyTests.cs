using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>
/// Tests keys that differ in their first byte and then have a common part. Their next difference lies within or after
/// the bytes that a tree node caches.
/// </summary>
public sealed class SimilarKeyTests
{
    [Theory]
    [InlineData(5)]
    [InlineData(8)]
    [InlineData(13)]
    [InlineData(30)]
    public void Keys_of_several_tables_are_told_apart_and_kept_in_order(int commonBytes)
    {
        var random = new Random(commonBytes);
        var map = new OrderedMap();
        var model = new SortedSet<string>(StringComparer.Ordinal);
        for (int round = 0; round < 10; round++)
        {
            (OrderedMapSnapshot snapshot, string[] before) = (map.Snapshot(), model.ToArray());
            for (int step = 0; step < 2000; step++)
            {
                byte[] key = [(byte)random.Next(20), .. new byte[commonBytes],
                    .. random.GetItems<byte>([0, 1, 255], random.Next(6))];
                string name = Convert.ToHexString(key);
                if (random.Next(10) < round) Assert.Equal(model.Remove(name), map.Remove(key));
                else Assert.Equal(model.Add(name), map.Set(key, key));
            }
            Check(map, [.. model]);
            Check(new OrderedMap(snapshot), before);
        }
    }

    private static void Check(OrderedMap map, string[] keys)
    {
        Assert.Equal(keys.Length, map.Count);
        OrderedMapCursor cursor = map.Cursor();
        bool isFound = cursor.SeekFirst();
        foreach (byte[] key in keys.Select(Convert.FromHexString))
        {
            Assert.True(isFound && key.AsSpan().SequenceEqual(cursor.Key));
            Assert.True(map.TryGet(key, out byte[]? value) && key.AsSpan().SequenceEqual(value));
            isFound = cursor.MoveNext();
        }
    }
}
