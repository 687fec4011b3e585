using System.Runtime.InteropServices;
using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.Tests.Watches;

/// <summary>Compares the rings of one budget with a list of all changes.</summary>
public sealed class ChangeBudgetTests
{
    private static readonly WatchedRanges s_all = new([KeyRange.All]);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_rings_keep_exactly_the_newest_changes_of_the_node(int seed)
    {
        var random = new Random(seed);
        var budget = new ChangeBudget(100_000);
        ChangeRing[] rings = [.. Enumerable.Range(0, 10).Select(_ => new ChangeRing(0, budget))];
        List<(int Ring, long Version, int Bytes)> model = [];
        for (int version = 1; version <= 600; version++)
        {
            (int ring, int bytes) = (random.Next(random.Next(rings.Length) + 1), random.Next(5000));
            rings[ring].Add([Put(version, bytes)], mostBytes: long.MaxValue);
            model.Add((ring, version, bytes));
            if (random.Next(50) == 0) budget.Limit(random.Next(20_000, 200_000));

            var kept = model.Where(one => Find(rings[one.Ring], one.Version - 1) is not null).ToList();
            Assert.Equal(model.TakeLast(Math.Max(1, kept.Count)), kept);
            Assert.InRange(kept.Sum(one => one.Bytes), 0, budget.Bytes);
            Assert.InRange(budget.Bytes, 0, budget.LimitBytes);
            Assert.Equal(kept.Where(one => one.Ring == ring).Select(one => one.Version),
                Find(rings[ring], kept[0].Version - 1)!.Select(change => (long)change.Version));
        }
        foreach (ChangeRing ring in rings) ring.Dispose();
        Assert.Equal(0, budget.Bytes);
    }

    [Fact]
    public void A_ring_does_not_keep_the_log_entry_of_a_change()
    {
        using var ring = new ChangeRing(0, new ChangeBudget(long.MaxValue));
        byte[] entry = new byte[100_000];
        ring.Add([new RowChange(ColumnFamily.Default, entry.AsMemory(0, 5), entry.AsMemory(5, 7), 1, 1)],
            long.MaxValue);

        RowChange kept = Assert.Single(Find(ring, after: 0)!);
        Assert.Equal((5, 7), (ArrayLengthOf(kept.Key), ArrayLengthOf(kept.Value!.Value)));

        static int ArrayLengthOf(ReadOnlyMemory<byte> bytes) =>
            MemoryMarshal.TryGetArray(bytes, out ArraySegment<byte> part) ? part.Array!.Length : -1;
    }

    [Fact]
    public async Task A_reader_sees_no_gap_while_other_threads_make_its_ring_forget()
    {
        var budget = new ChangeBudget(5000);
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(() =>
        {
            using var ring = new ChangeRing(0, budget);
            for (int version = 1; version <= 20_000; version++)
            {
                ring.Add([Put(version, bytes: 10)], long.MaxValue);
                int after = Math.Max(0, version - 3);
                if (Find(ring, after) is { } found) Assert.Equal(version - after, found.Count);
            }
        })));
        Assert.Equal(0, budget.Bytes);
    }

    private static RowChange Put(int version, int bytes) =>
        new(ColumnFamily.Default, new byte[] { 1 }, new byte[bytes], (ulong)version, (ulong)version);

    private static IReadOnlyList<RowChange>? Find(ChangeRing ring, long after) =>
        ring.Find(s_all, after, long.MaxValue, out _);
}
