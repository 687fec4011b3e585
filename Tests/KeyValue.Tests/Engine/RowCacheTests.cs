using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.Tests;

public sealed class RowCacheTests
{
    private readonly RowCache _cache = new(1 << 20);

    [Fact]
    public void The_cache_keeps_to_its_limit_and_keeps_the_rows_that_are_used()
    {
        _cache.Put(1, "hot"u8, "value"u8);
        for (int i = 0; i < 50_000; i++)
        {
            _cache.Put(1, BitConverter.GetBytes(i), new byte[100]);
            Assert.True(_cache.Touch(1, "hot"u8));
        }
        Assert.InRange(_cache.Bytes, 3 << 18, 5 << 18);
        Assert.False(_cache.Touch(1, BitConverter.GetBytes(0)));

        _cache.Limit(256 << 10);
        Assert.InRange(_cache.Bytes, 0, 320 << 10);
    }

    [Theory]
    [InlineData(12)]
    [InlineData(700)]
    public void The_places_behave_like_a_dictionary(int hashes)
    {
        var (places, model, random) = (new RowPlaces(), new Dictionary<ulong, RowPlace>(), new Random(hashes));
        ulong[] all = [.. Enumerable.Range(0, hashes).Select(_ => (ulong)random.NextInt64())];
        for (int step = 1; step < 30_000; step++)
        {
            ulong changed = all[random.Next(hashes)], asked = all[random.Next(hashes)];
            if (random.Next(3) > 0) places.Set(changed, model[changed] = new RowPlace(0, 0, step));
            else if (model.Remove(changed) || step % 2 == 0) places.Remove(changed);
            Assert.Equal((model.TryGetValue(asked, out RowPlace expected), expected, model.Count),
                (places.TryGet(asked, out RowPlace found), found, places.Count));
        }
    }

    [Fact]
    public void A_value_that_is_too_large_removes_the_old_one()
    {
        _cache.Put(1, "key"u8, "old"u8);
        _cache.Put(1, "key"u8, new byte[1 << 20]);
        Assert.False(_cache.Touch(1, "key"u8));
    }

    [Fact]
    public void A_worker_whose_ticket_is_void_does_not_replace_a_newer_row()
    {
        var ticket = new CacheTicket();
        ticket.Void();
        _cache.Put(1, "key"u8, "new"u8);
        _cache.Put(1, "key"u8, "old"u8, ticket);
        var value = new ByteBuffer();
        Assert.True(_cache.TryGet(1, "key"u8, value));
        Assert.Equal("new", Bytes.Text(value.ToArray()));
    }
}
