using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.State;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Transactions;

/// <summary>Increments with bounds. "A" lies in one group, and "m" and "z" in another.</summary>
public sealed class BoundedCounterTests
{
    /// <summary>Adds -9 to "k" within -10 and 5, and gives a new key 60 s.</summary>
    private const string Sample =
        "0E0001" + "2500016B" + "F7FFFFFFFFFFFFFF" + "F6FFFFFFFFFFFFFF" + "0500000000000000" + "E0D403";

    [Fact]
    public void An_increment_with_bounds_has_the_bytes_of_0_8_0_and_is_malformed_before_its_level()
    {
        byte[] sample = Convert.FromHexString(Sample);
        Assert.Equal(sample, Operation.Transaction([],
            new StoreTransaction(null!).IncrementWithin("k", -9, -10, 5, Seconds(60)).Writes));
        var group = new TestGroup();
        group.Apply(FeatureLevel.Of(FeatureLevel.Release070).Encode(), EntryKind.Level);
        var client = new TestClient(group);
        Assert.Equal(AnswerStatus.Malformed, client.Write(sample).Status);
        group.Raised();
        Assert.Equal((AnswerStatus.Computed, "-9"), (client.Write(sample).Status, group.Get("k").Value));
    }

    [Fact]
    public void A_refusal_has_the_bytes_of_0_8_0_and_is_repeated_for_a_retry_also_after_a_snapshot()
    {
        const string Refusal =
            "0101000000" + "1A" + "0200" + "18" + "00000000F7FFFFFFFFFFFFFF" + "0000000060EA000000000000";
        TestGroup group = new TestGroup().Raised();
        SessionId session = group.Open();
        byte[] sample = Convert.FromHexString(Sample);
        group.Write(session, 1, 1, sample);
        var retry = new CommandBatchWriter();
        retry.Add(session, 2, 1, sample);
        ReadOnlyMemory<byte> batch = retry.Finish();
        Assert.Equal(Refusal, Convert.ToHexString(group.Apply(batch)));
        new TestClient(group).Put("k", "0");
        var copy = new TestGroup(SnapshotTests.Copy(group.State.Snapshot()));
        Assert.Equal((Refusal, "0"), (Convert.ToHexString(copy.Apply(batch)), copy.Get("k").Value));
    }

    [Fact]
    public void A_rate_limiter_learns_from_one_call_when_to_come_back()
    {
        var held = new HeldCommit();
        CounterResult Hit() =>
            held.Cluster.Run(() => held.Other.IncrementWithinAsync("hits", 1, max: 2, timeToLive: Seconds(10)));
        Assert.Equal(new CounterResult(true, 1, Seconds(10)), Hit());
        held.Cluster.RunFor(Seconds(4));
        Assert.True(Hit() is { Applied: true, Value: 2, TimeLeft.TotalSeconds: > 5.8 and < 6.2 });
        Assert.True(Hit() is { Applied: false, Value: 2, TimeLeft.TotalSeconds: > 5.8 and < 6.2 });
        held.Cluster.RunFor(Seconds(7));
        Assert.Equal(new CounterResult(true, 1, Seconds(10)), Hit());
    }

    [Fact]
    public void Bounds_in_a_prepared_part_are_a_condition_that_comes_after_the_others()
    {
        var held = new HeldCommit();
        TransactionResult Sell(string expected, int by) => held.Cluster.Run(() => held.Other.Transaction()
            .RequireValue("A", expected).Increment("A").Put("z", "1").IncrementWithin("m", by, min: 0).CommitAsync());
        TransactionConflict bounds = Sell("0", -1).Conflict!;
        Assert.Equal((3, "m"), (bounds.Condition, $"{(char)bounds.Key.Span[0]}"));
        Assert.Equal(new CounterResult(false, 0, null), bounds.Counter);
        Assert.Equal(held.Cluster.Run(() => held.Other.ReadAsync("m"))!.Version, bounds.Version);
        Assert.True(Sell("other", -1).Conflict is { Condition: 0, Counter: null });
        held.RequireRows("0 0 0");
        Assert.Equal([1, 4], Sell("0", 4).Counters);
        held.RequireRows("1 4 1");
    }

    [Fact]
    public void A_sum_beyond_64_bits_passes_a_bound_and_is_an_error_only_without_one()
    {
        var held = new HeldCommit();
        held.Cluster.Put(held.Other, "m", "1");
        CounterResult Add(long? min, long? max) =>
            held.Cluster.Run(() => held.Other.IncrementWithinAsync("m", long.MaxValue, min, max));
        Assert.Equal(new CounterResult(false, 1, null), Add(null, 7));
        Assert.Equal("Overflow", Assert.Throws<CounterException>(() => Add(0, null)).Code);
        Assert.Equal("BadArgument", Assert.Throws<KeyValueArgumentException>(() => Add(2, 1)).Code);
    }
}
