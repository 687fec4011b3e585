using System.Text.Json;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The keys of entries, and the places of their rows.</summary>
public sealed class EntryKeyTests
{
    private static readonly DateTime Noon = new(2030, 1, 2, 12, 0, 0, DateTimeKind.Utc);

    [Fact]
    public void Keys_of_every_type_keep_their_order_and_come_back_exactly()
    {
        Check(long.MinValue, -10, -1, 0, 9, 10, 1000, long.MaxValue);
        Check(0UL, ulong.MaxValue);
        Check<byte>(0, 255);
        Check(double.NaN, double.NegativeInfinity, double.MinValue, 0, double.Epsilon, 0.1, 1e22, double.MaxValue);
        Check(-1.5f, 0.1f, float.MaxValue, float.PositiveInfinity);
        Check(decimal.MinValue, -1.50m, 0.00m, 0.0000000000000000000000000001m, 100m, decimal.MaxValue);
        Check("", "\0", "A", "a", "a\0", "a/b", "\u007f", "é", "\ud800", "\uffff");
        Check('\0', 'a', 'é');
        Check(false, true);
        Check(DayOfWeek.Sunday, DayOfWeek.Saturday, (DayOfWeek)99);
        Check(DateTime.MinValue, Noon, DateTime.SpecifyKind(Noon.AddDays(2), DateTimeKind.Local), DateTime.MaxValue);
        Check(new DateTimeOffset(Noon).ToOffset(TimeSpan.FromHours(5.5)), new DateTimeOffset(Noon.AddTicks(1)));
        Check(DateOnly.MinValue, DateOnly.MaxValue);
        Check(TimeOnly.MinValue, TimeOnly.MaxValue);
        Check(TimeSpan.MinValue, TimeSpan.Zero, TimeSpan.MaxValue);
        Check(Guid.Empty, new Guid("00000001-0000-0000-0000-0000000000ff"), Guid.AllBitsSet);
        Check<(string?, int?)>((null, 1), ("a", null), ("a", 2), ("a", 10), ("ab", 0));
        Check(Tuple.Create(1, (2.0m, "a")), Tuple.Create(1, (2.5m, "")));
        Check((1, 2, 3, 4, 5, 6, 7, 8, Noon), (1, 2, 3, 4, 5, 6, 7, 9, Noon));
    }

    [Theory]
    [InlineData(typeof(int), typeof(long), true)]
    [InlineData(typeof(DayOfWeek), typeof(int), true)]
    [InlineData(typeof((byte, string)), typeof((int?, string)), true)]
    [InlineData(typeof(long), typeof(int), false)]
    [InlineData(typeof(int), typeof(uint), false)]
    [InlineData(typeof(int), typeof(string), false)]
    [InlineData(typeof(DateTime), typeof(DateTimeOffset), false)]
    [InlineData(typeof((int?, int)), typeof((int, int)), false)]
    [InlineData(typeof((int, int)), typeof((int, int, int)), false)]
    public void A_type_of_keys_may_only_widen(Type stored, Type next, bool fits) =>
        Assert.Equal(fits, EntryKeyType.WhyUnreadable(EntryKeyType.SignatureOf(stored), next) is null);

    [Fact]
    public void A_damaged_key_is_read_or_refused()
    {
        (decimal, DateTimeOffset, char, DayOfWeek, TimeOnly, float) valid = (1.5m, Noon, 'é', default, default, 2);
        var type = new EntryKeyType(valid.GetType());
        byte[] row = [.. type.DetailsOf(valid), .. type.Encode(valid)];
        for (int seed = 0; seed < 3000; seed++)
        {
            var random = new Random(seed);
            byte[] damaged = [.. row];
            damaged[random.Next(row.Length)] = (byte)random.Next(256);
            Exception? failure = Record.Exception(() => type.Decode(damaged.AsSpan(4), damaged.AsSpan(0, 4)));
            Assert.True(failure is null or InvalidDataException, $"seed {seed}: {failure}");
        }
    }

    [Theory]
    [InlineData(typeof(OfRecords), "the keys of 'a' are of the type")]
    [InlineData(typeof(Twice), "two collections with the name 'a'")]
    [InlineData(typeof(Unmarked), "its parameter 'First' needs both")]
    public void A_class_that_could_not_get_its_collections_is_named(Type grain, string problem) =>
        Assert.Contains(problem, DeclaredCollection.FindProblem(grain), StringComparison.Ordinal);

    [Fact]
    public void A_split_at_a_state_keeps_it_with_its_guard_its_head_and_its_entries()
    {
        foreach (StateAddress state in Enumerable.Range(0, 20_000)
            .Select(key => new StateAddress(new("s", "p", "t", "n"), $"{key}")).DistinctBy(state => state.Bucket))
        {
            var collection = new CollectionAddress(state, "c");
            byte[] entry = [.. collection.PrefixOf(default), 1], split = StateSplits.ForSplit(state.RowKey).ToArray();
            Assert.Equal(split, StateSplits.ForSplit(entry).ToArray());
            Assert.Equal(split, StateSplits.ForSplit(collection.HeadKey).ToArray());
            Assert.True(entry.AsSpan().StartsWith(split) && entry.AsSpan().SequenceCompareTo(state.RowKey) < 0);
            Assert.Equal((true, false), (StateSplits.IsEntry(entry), StateSplits.IsEntry(collection.HeadKey)));
        }
    }

    private static void Check<T>(params T[] ascending) where T : notnull
    {
        var type = new EntryKeyType(typeof(T));
        byte[] previous = [];
        foreach (T key in ascending)
        {
            byte[] bytes = type.Encode(key);
            object read = type.Decode(bytes, type.DetailsOf(key));
            Assert.Equal(key, read);
            Assert.Equal(type.DetailsOf(key), type.DetailsOf(read));
            Assert.True(previous.AsSpan().SequenceCompareTo(bytes) < 0, $"{key} sorts too early.");
            JsonDocument.Parse(KeyItems.Describe(bytes)).Dispose();
            previous = bytes;
        }
    }

    public sealed record OfRecords([PersistentDictionary("a")] IPersistentDictionary<Book, int> First);

    public sealed record Twice([PersistentDictionary("a")] IPersistentDictionary<int, int> First,
        [PersistentDictionary("a")] IPersistentDictionary<int, string> Second);

    public sealed record Unmarked(IPersistentDictionary<int, int> First);
}
