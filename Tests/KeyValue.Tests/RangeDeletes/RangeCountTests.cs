using Orleans.Raft.Core;
using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.Tests.RangeDeletes;

/// <summary>Counts that are made before their entry, compared with rows in memory that get the same changes.</summary>
public sealed class RangeCountTests
{
    private const int Keys = 200;
    private const int MostListed = 3;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public Task Totals_equal_those_of_rows_in_memory_whatever_changes_during_a_count(int seed) => RunAsync(seed);

    [Fact]
    public async Task A_checkpoint_does_not_delete_a_gap_again_that_a_split_has_cut_off()
    {
        await using RowsUnderTest store = await RowsUnderTest.OpenAsync(RowsKind.Model, cacheBytes: 4096);
        using var rows = (DiskRows)store.Create();
        // The model engine fails when the same range is deleted without effect for the second time.
        for (int round = 0; round < 2; round++)
        {
            for (byte key = 1; key <= 30; key++) rows.Set(ColumnFamily.Default, [key], [1], new RowHeader(1, 0));
            await SaveAsync(store, rows);
            rows.RemoveRange(ColumnFamily.Default, new KeyRange(new byte[] { 20 }, new byte[] { 28 }), MostListed, []);
            rows.CutFrom([10]).Dispose();
            await SaveAsync(store, rows);
            Assert.Equal(9, rows.Count);
        }
    }

    [Fact]
    public async Task Old_counts_give_way_to_new_ones_and_end_after_many_changes()
    {
        await using RowsUnderTest store = await RowsUnderTest.OpenAsync(RowsKind.Model, cacheBytes: 4096);
        using var rows = (DiskRows)store.Create();
        for (ulong id = 1; id <= RangeCounts.MostCounts + 1; id++)
            rows.Counts.Add(family: null, KeyRange.Prefix("a"), id);
        Assert.Null(rows.Counts.Find(1));

        rows.Counts.Find(2)!.Age = RangeCounts.MostChanges;
        rows.Set(ColumnFamily.Default, "b"u8, [], default);
        Assert.Null(rows.Counts.Find(2));
        Assert.NotNull(rows.Counts.Find(3));
    }

    /// <summary>The model's workers run on the same scheduler, so they read only while the test awaits.</summary>
    internal static Task RunAsync(int seed, FaultPoints faults = default) => Task.Factory.StartNew(
        () => CompareAsync(seed, faults), default, TaskCreationOptions.None,
        new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler).Unwrap();

    private static async Task CompareAsync(int seed, FaultPoints faults)
    {
        var random = new Random(seed);
        await using RowsUnderTest store = await RowsUnderTest.OpenAsync(RowsKind.Model, cacheBytes: 4096, faults);
        using var disk = (DiskRows)store.Create();
        using var memory = new MemoryRows();
        int used = 0;
        for (ulong round = 1; round <= 300; round++)
        {
            Change(random, 150, disk, memory);
            if (random.Next(3) == 0) await SaveAsync(store, disk);
            ColumnFamily? family = random.Next(3) == 0 ? null : AnyFamily(random);
            KeyRange range = AnyRange(random, 100);
            if (family is null) range = range with { End = default };

            // Rows change before the worker gets its view, after that, and after its result is known.
            RangeCount count = disk.Counts.Add(family, range, round)!;
            Change(random, 10, disk, memory);
            Task<RowTotals[]> reading = count.ReadAsync(disk);
            Change(random, 10, disk, memory);
            Assert.False(count.IsKnown);
            await reading;
            Change(random, 10, disk, memory);
            if (disk.Counts.Find(round) is not null) used++;

            if (family is { } one) RemoveRange(one, range, disk, memory);
            else
            {
                using IRowView expected = memory.CutFrom(range.Start.Span), upper = disk.CutFrom(range.Start.Span);
                Assert.True(expected.KeyValueBytes == upper.KeyValueBytes, "the totals differ");
            }
            Assert.True((memory.Count, memory.KeyValueBytes, memory.CountDeadlines())
                == (disk.Count, disk.KeyValueBytes, disk.CountDeadlines()), "the totals differ");
        }
        Assert.InRange(used, 200, 299);
    }

    private static async Task SaveAsync(RowsUnderTest store, DiskRows disk)
    {
        RowSaving saving = store.BeginSaving(disk)!;
        await RowsUnderTest.WriteAsync(saving);
        disk.EndSaving(saving);
    }

    private static void Change(Random random, int changes, DiskRows disk, MemoryRows memory)
    {
        for (int i = 0; i < changes; i++)
        {
            (ColumnFamily family, byte[] key, int kind) = (AnyFamily(random), AnyKey(random), random.Next(100));
            byte[] value = new byte[random.Next(9)];
            var header = new RowHeader(1, random.Next(2) * 1000);
            if (kind < 6) RemoveRange(family, AnyRange(random, 30), disk, memory);
            else if (kind < 20) Assert.Equal(memory.Remove(family, key), disk.Remove(family, key));
            else foreach (IRows rows in new IRows[] { disk, memory }) rows.Set(family, key, value, header);
        }
    }

    private static void RemoveRange(ColumnFamily family, KeyRange range, DiskRows disk, MemoryRows memory)
    {
        List<byte[]> expected = [], listed = [];
        Assert.True(memory.RemoveRange(family, range, MostListed, expected)
            == disk.RemoveRange(family, range, MostListed, listed), "the totals differ");
        Assert.Equal(expected.Count, listed.Count);
    }

    private static ColumnFamily AnyFamily(Random random) => (ColumnFamily)Math.Max(0, random.Next(-3, 3));

    private static byte[] AnyKey(Random random) => [(byte)random.Next(Keys)];

    private static KeyRange AnyRange(Random random, int longest)
    {
        int first = random.Next(Keys), end = first + random.Next(1, longest);
        return new KeyRange(BoundAfter(first, random), end >= Keys ? [] : BoundAfter(end, random));
    }

    // The model engine fails if the same range is deleted twice without effect, so bounds hardly ever repeat.
    private static byte[] BoundAfter(int key, Random random) =>
        [(byte)key, (byte)random.Next(256), (byte)random.Next(256)];
}
