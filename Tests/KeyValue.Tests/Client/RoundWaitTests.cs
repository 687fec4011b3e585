using Orleans.Raft.Core;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.Client;

/// <summary>
/// Tests for how long a round waits for the replies to the round before it. The lanes always have calls.
/// </summary>
public sealed class RoundWaitTests : IStoreConnection
{
    private readonly DeterministicScheduler _scheduler = new();
    private readonly VirtualTime _time = new();
    private readonly Dictionary<uint, Lane> _lanes = [];
    private readonly List<string> _sent = [];
    private readonly Rounds _rounds;

    public RoundWaitTests() => _rounds = new Rounds(this, _time, _scheduler, _ => true);

    [Fact]
    public void A_lane_that_sends_alone_never_waits()
    {
        Assert.Equal(["1"], Add(1));
        Assert.Equal(["1"], Answer(1));
    }

    [Fact]
    public void Lanes_that_sent_together_send_together_again()
    {
        Assert.Equal(["1 2 3"], Add(1, 2, 3));
        Advance(5);
        Assert.Empty(Answer(1, 3));
        Assert.Empty(Advance(4));
        Assert.Equal(["1 3 2"], Answer(2));
    }

    [Theory]
    [InlineData(0.1, 1)] // The wait is rounded up to whole milliseconds.
    [InlineData(1.2, 3)]
    [InlineData(8, 6)]
    [InlineData(60, 19)]
    [InlineData(300, 50)]
    [InlineData(8, 16, Rounds.ManyLanes)]
    [InlineData(300, 50, Rounds.ManyLanes)]
    public void A_lane_waits_for_twice_a_short_round_trip_and_for_a_part_of_a_long_one_unless_many_are_away(
        double away, double wait, int others = 1)
    {
        Add([.. Enumerable.Range(1, others + 1).Select(lane => (uint)lane)]);
        Advance(away);
        Assert.Empty(Answer(1));
        Assert.Empty(Advance(wait - 0.001));
        Assert.Equal(["1"], Advance(0.002));
    }

    [Fact]
    public void A_lane_that_keeps_being_late_is_left_out_for_longer_each_time()
    {
        Add(1, 2);
        foreach (int rounds in new[] { 1, 2, 4, 8, 16, 32, 32 })
        {
            BeLate();
            for (int round = 0; round < rounds; round++) Assert.Equal(["1", "2"], [.. Answer(1), .. Answer(2)]);
        }
        // Once the lane is in time, its earlier delays are forgotten.
        Assert.Empty(Answer(1));
        Assert.Equal(["1 2"], Answer(2));
        BeLate();
        Assert.Equal(["1", "2"], [.. Answer(1), .. Answer(2)]);
        Assert.Empty(Answer(1));

        void BeLate()
        {
            Assert.Empty(Answer(1));
            Assert.Equal(["1"], Advance(4));
            Assert.Equal(["2"], Answer(2));
        }
    }

    [Fact]
    public void A_lane_with_a_full_batch_neither_waits_nor_makes_others_wait()
    {
        Add(1, 2, 3);
        Assert.Empty(Answer(1));
        _rounds.Return(_lanes[2], isFull: true);
        Assert.Equal(["2"], Take());
        Assert.Equal(["1 3"], Answer(3));
    }

    [Fact]
    public void A_lane_that_was_idle_waits_with_the_others_and_a_failed_one_is_not_waited_for()
    {
        Add(1, 2);
        Assert.Empty(Answer(1));
        Assert.Empty(Add(3));
        _rounds.Withdraw(_lanes[2]);
        Assert.Equal(["1 3"], Take());
    }

    [Fact]
    public void No_lane_waits_after_the_rounds_are_disposed()
    {
        Add(1, 2, 3);
        Answer(1);
        _rounds.Dispose();
        Assert.Equal(["1"], Take());
        Assert.Equal(["2"], Answer(2));
    }

    /// <summary>In any order of events, every lane sends again within the longest wait.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void No_lane_waits_for_ever(int seed)
    {
        var random = new Random(seed);
        Add(1, 2, 3, 4, 5, 6);
        for (int step = 0; step < 5000; step++)
        {
            Lane lane = _lanes[(uint)random.Next(1, random.Next(20) == 0 ? 7 : 6)];
            if (lane.AnsweredAt is null)
            {
                lane.AnsweredAt = _time.Now;
                _rounds.Return(lane, isFull: random.Next(5) == 0);
            }
            Advance(random.NextDouble());
            Assert.DoesNotContain(_lanes.Values, one => _time.Now - one.AnsweredAt > StragglerWait.Most);
        }
    }

    ValueTask<StoreRoutes?> IStoreConnection.GetRoutesAsync() => throw new NotSupportedException();

    Task<GroupReply> IStoreConnection.ExecuteAsync(GroupId group, GroupRequest request) =>
        throw new NotSupportedException();

    Task<GroupReply>[] IStoreConnection.ExecuteRound(IReadOnlyList<GroupBatch> round)
    {
        _sent.Add(string.Join(' ', round.Select(batch => batch.Group.Value)));
        return [.. round.Select(_ => Task.FromResult<GroupReply>(default))];
    }

    private List<string> Add(params uint[] lanes)
    {
        foreach (uint lane in lanes) _rounds.Add(_lanes[lane] = new Lane(new GroupId(lane)));
        return Take();
    }

    private List<string> Answer(params uint[] lanes)
    {
        foreach (uint lane in lanes) _rounds.Return(_lanes[lane], isFull: false);
        return Take();
    }

    private List<string> Advance(double milliseconds)
    {
        _time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        return Take();
    }

    /// <summary>The rounds that have left since the last call, each as the numbers of its lanes.</summary>
    private List<string> Take()
    {
        _scheduler.RunUntilIdle();
        List<string> sent = [.. _sent];
        _sent.Clear();
        return sent;
    }

    private sealed class Lane(GroupId group) : ILane
    {
        public GroupId Group => group;

        public RequestKind Kind => RequestKind.Write;

        public Lateness Lateness { get; } = new();

        public bool IsQuick => true;

        /// <summary>Null while a batch is in flight.</summary>
        public TimeSpan? AnsweredAt { get; set; }

        public GroupRequest? TakeRequest()
        {
            AnsweredAt = null;
            return new GroupRequest(Kind, default);
        }

        public Task ReceiveAsync(Task<GroupReply> reply) => Task.CompletedTask;
    }
}
