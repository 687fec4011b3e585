using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization;

namespace Orleans.Raft.Orleans.Tests.Contract;

/// <summary>
/// Tests the arguments and results of <see cref="IKvGrain"/> as they travel, and as a call filter sees them.
/// </summary>
public sealed class GrainMessageTests
{
    /// <summary><see cref="Samples"/>, as release 0.6.0 serializes them.</summary>
    private const string Released =
        "IAALMQEOQNa/NU9ybGVhbnMuUmFmdC5LdlRyYW5zYWN0aW9uIAAHIehAAwEBCcEBAQHBAeAg6EADA8EBQQMEAQPBAeAg6EABAQHBAQEB"
        + "QT1BUUVCWVFGaUdjdnFtblQyN01ZeFdrNXpxRHZwYkHg4CEACyHoQAMFQQMGgQBoxGEIAAAAAQHBAcEB4CDoQAMHwQHBAQEBwQHBAeAg"
        + "6MAnwQHBAQEBQQNuAQfgIOjAJ8EBgQDQiMMQAAAAAQFBA3LBAeAg6MAnQQN2wQEBAUEDa8EB4ODgMAERh/VbLU9ybGVhbnMuUmFmdC5L"
        + "dldyaXRlW10ABSHoQAMBQQMCAQXgIOhAAwPBAQEB4OAwAfCTb68nT3JsZWFucy5SYWZ0Lkt2U2NhbuhAAwFBAwIBDQEDAQEBAQEBAQPg"
        + "MAEilNEiJ09ybGVhbnMuUmFmdC5LdlBhZ2XoIAADIehAAwFBAwLg4MEBwQHgMAFlcwcAQU9ybGVhbnMuUmFmdC5LdlRyYW5zYWN0aW9u"
        + "UmVzdWx06CDoAAVBAwIBDeAhAAMBEeAhAAMBFeDg4A==";

    private readonly Serializer _serializer = new ServiceCollection()
        .AddSerializer(types =>
            types.AddAssembly(typeof(IKvGrain).Assembly)).BuildServiceProvider().GetRequiredService<Serializer>();

    private KvTransaction Received =>
        (KvTransaction)_serializer.Deserialize<object[]>(Convert.FromBase64String(Released))![0];

    [Fact]
    public void They_have_the_bytes_of_the_last_release()
    {
        object[]? received = _serializer.Deserialize<object[]>(Convert.FromBase64String(Released));
        Assert.Equal(GrainCall.Describe(Samples()), GrainCall.Describe(received));
        Assert.Equal(Released, Convert.ToBase64String(_serializer.SerializeToArray(received)));
        Assert.Equal(Released, Convert.ToBase64String(_serializer.SerializeToArray(Samples())));
    }

    [Fact]
    public void A_filter_sees_the_key_and_the_kind_of_every_write() => Assert.Equal(
        ["05 Put ", "07 Delete ", "6E Increment -2", "72 Renew ", "6B PutKeepingTimeToLive "],
        Received.Writes.Select(write => $"{Convert.ToHexString(write.Key)} {write.Kind} {write.Amount}"));

    [Fact]
    public void An_increment_with_a_time_to_live_has_the_bytes_of_0_7_0_and_only_empty_keys_for_older_silos()
    {
        const string Sample = "ICDgIQADIehAAUEDboEAaMRhCAAAAAEBwQ0BB+Dg4A==";
        Assert.Equal(Sample, Convert.ToBase64String(
            _serializer.SerializeToArray(new KvTransaction().Increment("n", -2, TimeSpan.FromHours(1)))));
        KvTransactionWrite write =
            Assert.Single(_serializer.Deserialize<KvTransaction>(Convert.FromBase64String(Sample))!.Writes);
        Assert.Equal("6E Increment -2 01:00:00",
            $"{Convert.ToHexString(write.Key)} {write.Kind} {write.Amount} {write.TimeToLive}");
        Assert.Null(write.Value);
        Assert.Equal((0, 0), (write.PlainKey.Length, write.DerivedKey!.Length));
        Assert.Equal([1], (write with { Key = [1] }).Key);
    }

    [Fact]
    public void An_increment_with_bounds_has_the_bytes_of_0_8_0_and_an_empty_key_for_older_silos()
    {
        const string Sample = "ICDgIQADIehAIwAAAAAAAAAA/////////39uwQHBAQEBQQEBB+Dg4A==";
        Assert.Equal(Sample, Convert.ToBase64String(
            _serializer.SerializeToArray(new KvTransaction().IncrementWithin("n", -2, min: 0))));
        KvTransactionWrite write =
            Assert.Single(_serializer.Deserialize<KvTransaction>(Convert.FromBase64String(Sample))!.Writes);
        Assert.Equal($"6E Increment -2 0 {long.MaxValue}",
            $"{Convert.ToHexString(write.Key)} {write.Kind} {write.Amount} {write.Min} {write.Max}");
        Assert.True(write is { DerivedKey: [], SentValue: null });
        Assert.True((write with { Key = [1] }) is { Key: [1], Min: 0 });
    }

    [Fact]
    public void A_filter_sees_the_bounds_and_the_family_of_a_range()
    {
        Assert.Null(Received.Conditions[0].Range);
        KvCondition range = Received.Conditions[2];
        Assert.Equivalent(("a"u8.ToArray(), KvRange.Prefix("a"), KvFamily.Lock),
            (range.Key, range.Range, range.Family));
    }

    [Fact]
    public void A_transaction_keeps_all_that_several_threads_add()
    {
        var transaction = new KvTransaction();
        Parallel.For(0, 20_000, _ => transaction.RequireAbsent([1]).Delete([2]));
        Assert.Equal((20_000, 20_000), (transaction.Conditions.Count, transaction.Writes.Count));
    }

    private static object[] Samples() =>
    [
        new KvTransaction().RequireVersion([1], 2).RequireValue([3], [4], KvFamily.Lock)
            .RequireUnchanged("AQEBYQFiGcvqmnT27MYxWk5zqDvpbA").Put([5], [6], TimeSpan.FromHours(1)).Delete([7])
            .Increment("n", -2).Renew("r", TimeSpan.FromHours(2)).Put("k", "v", keepTimeToLive: true),
        new KvWrite[] { new([1], [2], KvFamily.Write), new([3], null) },
        new KvScan([1], [2], 3, Reverse: true) { WithStamp = true },
        new KvPage([new([1], [2])], null),
        new KvTransactionResult(new(1, [2], 3), [4]) { Counters = [5] },
    ];
}
