using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Providers.Tests;

public sealed class EncodingTests
{
    [Fact]
    public void Values_sort_as_they_compare()
    {
        AssertOrder(random => random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64));
        AssertOrder(random => BitConverter.Int64BitsToDouble(random.NextInt64(long.MinValue, long.MaxValue)));
        AssertOrder(random =>
            random.GetItems([0f, -0f, float.NaN, float.PositiveInfinity, float.NegativeInfinity, -1e-9f], 1)[0]);
        AssertOrder(
            random => new decimal(random.Next(200), 0, random.Next(2), random.Next(2) == 0, (byte)random.Next(29)));
        AssertOrder(random => new DateTimeOffset(638_000_000_000_000_000 + random.Next(),
            TimeSpan.FromHours(random.Next(-2, 3))));
        AssertOrder(random => TimeSpan.FromTicks(random.Next(-300, 300)));
        AssertOrder(random => new Guid(random.GetItems<byte>([0, 0x7f, 0x80, 0xff], 16)));
        AssertOrder(random => ((DayOfWeek)random.Next(-1, 3), random.Next(2) == 0,
            random.Next(3) == 0 ? null : (int?)random.Next(3)));
        AssertOrder(random => new string(random.GetItems<char>("\0aB~\u007f\u0080\ud800\uffff", random.Next(4))),
            StringComparer.Ordinal);
    }

    [Fact]
    public void Equal_numbers_of_different_types_are_equal_and_other_types_are_refused()
    {
        Assert.Single(new object[] { 1500, 1500UL, 1500.00m, 1.5e3, 1500f }.Select(IndexValues.Encode)
            .DistinctBy(Convert.ToHexString));
        Assert.Throws<ArgumentException>(() => IndexValues.EncodeAll(new Version(1, 2)));
        Assert.Throws<ArgumentException>(() => IndexValues.EncodeAll(Enumerable.Range(0, int.MaxValue)));
    }

    /// <summary>These entries are in users' stores.</summary>
    [Fact]
    public void Values_keep_their_bytes() =>
        Assert.Equal("0A628000E900" + "06FC15CECDCAFF" + "01" + "0B8000000000000001",
        Convert.ToHexString(IndexValues.Encode(("a\u00e9", -12.5, (string?)null, new DateTime(1, DateTimeKind.Utc)))));

    [Fact]
    public void Any_id_is_read_back_from_both_layouts_and_a_damaged_key_is_not_misread()
    {
        for (int seed = 0; seed < 3000; seed++)
        {
            var random = new Random(seed);
            byte[] id = random.GetItems<byte>([.. "/%=+u0aF"u8, 0, 0xc3, 0xff], random.Next(1, 70));
            var address = StateAddress.Of(new("s", "p", "t", "n"), "t"u8, id) with { OldHash = (uint)seed };
            StateAddress parsed = StateAddress.Parse(seed % 2 == 0 ? address.RowKey : address.OldRowKey)!;
            byte[] read = ProviderKeys.BytesOf(parsed.Key) ?? parsed.DecodeId(address.WholeId).Key;
            Assert.True(parsed.Kind == address.Kind && read.SequenceEqual(id), $"seed {seed}");

            byte[] damaged = address.RowKey;
            damaged[random.Next(damaged.Length)] = id[0];
            Assert.True(StateAddress.Parse(damaged) is not { } other || other.RowKey.SequenceEqual(damaged),
                $"seed {seed}");
            string part = ProviderKeys.Describe(id);
            Assert.True(ProviderKeys.TextOf(part) is not { } text || ProviderKeys.Part(text) == part, $"seed {seed}");
        }
    }

    private static void AssertOrder<T>(Func<Random, T> next, IComparer<T>? comparer = null) where T : notnull
    {
        var random = new Random(1);
        for (int round = 0; round < 3000; round++)
        {
            (T a, T b) = (next(random), next(random));
            Assert.Equal((a, b, Math.Sign((comparer ?? Comparer<T>.Default).Compare(a, b))),
                (a, b, Math.Sign(IndexValues.Encode(a).AsSpan().SequenceCompareTo(IndexValues.Encode(b)))));
        }
    }
}
