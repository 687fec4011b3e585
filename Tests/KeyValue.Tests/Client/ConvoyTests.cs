using Orleans.Raft.Core;
using Orleans.Raft.Testing;
using Xunit;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Client;

/// <summary>
/// Tests convoys. A client queues its calls to each group in lanes. Lanes that sent their batches together form a
/// convoy, and wait for each other before they send their next batches.
/// </summary>
public sealed class ConvoyTests
{
    private readonly VirtualTime _time = new();
    private readonly Convoy _convoy;

    public ConvoyTests() => _convoy = new Convoy(_time);

    [Fact]
    public void A_lane_that_sends_alone_never_waits()
    {
        _convoy.Depart("a");
        Assert.True(_convoy.ReturnAsync("a").IsCompleted);
    }

    [Fact]
    public void Lanes_that_sent_together_send_together_again()
    {
        Depart("a", "b", "c");
        _time.Advance(Milliseconds(5));
        Task a = _convoy.ReturnAsync("a");
        Task c = _convoy.ReturnAsync("c");
        _time.Advance(Milliseconds(4));
        Assert.False(a.IsCompleted || c.IsCompleted);
        Assert.True(_convoy.ReturnAsync("b").IsCompleted);
        Assert.True(a.IsCompleted && c.IsCompleted);
    }

    [Theory]
    [InlineData(0.1, 1)] // The wait is rounded up to whole milliseconds.
    [InlineData(1.2, 3)]
    [InlineData(8, 6)]
    [InlineData(60, 19)]
    [InlineData(300, 50)]
    [InlineData(8, 16, Convoy.ManyLanes)]
    [InlineData(300, 50, Convoy.ManyLanes)]
    public void A_lane_waits_for_twice_a_short_round_trip_and_for_a_part_of_a_long_one_unless_many_are_away(double away, double wait, int others = 1)
    {
        Depart(["a", .. Enumerable.Range(0, others).Select(other => $"{other}")]);
        _time.Advance(Milliseconds(away));
        Task a = _convoy.ReturnAsync("a");
        _time.Advance(Milliseconds(wait) - TimeSpan.FromTicks(1));
        Assert.False(a.IsCompleted);
        _time.Advance(TimeSpan.FromTicks(1));
        Assert.True(a.IsCompleted);
    }

    [Fact]
    public void A_lane_that_keeps_being_late_is_left_out_of_convoys_for_longer_each_time()
    {
        int[] alone = [1, 2, 4, 8, 16, 32, 32];
        foreach (int departures in alone)
        {
            BeLate();
            for (int i = 0; i < departures; i++)
            {
                Depart("a", "late");
                Assert.True(_convoy.ReturnAsync("a").IsCompleted);
                Assert.True(_convoy.ReturnAsync("late").IsCompleted);
            }
        }

        // Once the lane is on time, the convoy forgets how often it was late before.
        Depart("a", "late");
        Task together = _convoy.ReturnAsync("a");
        Assert.False(together.IsCompleted);
        Assert.True(_convoy.ReturnAsync("late").IsCompleted);
        Assert.True(together.IsCompleted);
        BeLate();
        Depart("late");
        Depart("a", "late");
        Assert.False(_convoy.ReturnAsync("a").IsCompleted);

        void BeLate()
        {
            Depart("a", "late");
            _time.Advance(Milliseconds(2));
            Task a = _convoy.ReturnAsync("a");
            Assert.False(a.IsCompleted);
            _time.Advance(Milliseconds(4));
            Assert.True(a.IsCompleted);
            Assert.True(_convoy.ReturnAsync("late").IsCompleted);
        }
    }

    [Fact]
    public void A_lane_that_opts_out_neither_waits_nor_makes_others_wait()
    {
        Depart("a", "b", "c");
        Assert.True(_convoy.ReturnAsync("a", mayWait: false).IsCompleted);
        Task b = _convoy.ReturnAsync("b");
        Assert.False(b.IsCompleted);
        Assert.True(_convoy.ReturnAsync("c", mayWait: false).IsCompleted);
        Assert.True(b.IsCompleted);
    }

    /// <summary>In any order of events, every lane continues within the longest wait.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void No_lane_waits_for_ever(int seed)
    {
        var random = new Random(seed);
        var scheduler = new DeterministicScheduler(seed);
        var time = new VirtualTime(scheduler);
        var convoy = new Convoy(time);
        int trips = 0;
        var longest = TimeSpan.Zero;
        Task[] lanes = [.. Enumerable.Range(0, 6).Select(lane => scheduler.Start(async () =>
        {
            for (int trip = 0; trip < 200; trip++, trips++)
            {
                convoy.Depart(lane);
                double milliseconds = random.Next(20) == 0 ? 50 : random.NextDouble() * (lane + 1);
                await Task.Delay(Milliseconds(milliseconds), time);
                TimeSpan back = time.Now;
                await convoy.ReturnAsync(lane, mayWait: random.Next(5) > 0);
                if (time.Now - back > longest) longest = time.Now - back;
                if (random.Next(10) == 0) await Task.Delay(Milliseconds(random.Next(5)), time);
            }
        }))];
        for (int step = 0; step < 100_000 && lanes.Any(lane => !lane.IsCompleted); step++) time.Advance(Milliseconds(1));
        Assert.Equal(6 * 200, trips);
        Assert.InRange(longest, Milliseconds(5), StragglerWait.Most + Milliseconds(1));
    }

    [Fact]
    public void A_lane_that_sends_while_others_wait_belongs_to_the_next_convoy()
    {
        Depart("a", "b");
        _time.Advance(Milliseconds(5));
        Task a = _convoy.ReturnAsync("a");
        Depart("c");
        Assert.True(_convoy.ReturnAsync("b").IsCompleted);
        Assert.True(a.IsCompleted);

        Depart("a", "b");
        _time.Advance(Milliseconds(5));
        Task[] others = [_convoy.ReturnAsync("a"), _convoy.ReturnAsync("b")];
        Assert.All(others, other => Assert.False(other.IsCompleted));
        Assert.True(_convoy.ReturnAsync("c").IsCompleted);
        Assert.All(others, other => Assert.True(other.IsCompleted));
    }

    [Fact]
    public void A_lane_that_sent_later_and_is_answered_sooner_waits_like_the_others()
    {
        Depart("a", "b");
        _time.Advance(Milliseconds(5));
        Task a = _convoy.ReturnAsync("a");
        Depart("c");
        Task c = _convoy.ReturnAsync("c");
        Assert.False(a.IsCompleted || c.IsCompleted);
        Assert.True(_convoy.ReturnAsync("b").IsCompleted);
        Assert.True(a.IsCompleted && c.IsCompleted);
    }

    [Fact]
    public void No_lane_waits_after_the_convoy_is_disposed()
    {
        Depart("a", "b", "c");
        Task a = _convoy.ReturnAsync("a");
        _convoy.Dispose();
        Assert.True(a.IsCompleted);
        Depart("d", "e");
        Assert.True(_convoy.ReturnAsync("d").IsCompleted);
    }

    /// <summary>
    /// Tests through a client whether one group's next batch is sent while another group's batch is in flight.
    /// </summary>
    [Theory]
    [InlineData(Call.Put, Convoy.LeastCalls, true, false)]
    [InlineData(Call.Get, Convoy.LeastCalls, true, false)]
    [InlineData(Call.Put, Convoy.LeastCalls / 2 - 1, true, true)] // A client with few calls does not wait.
    [InlineData(Call.Get, Convoy.LeastCalls / 2 - 1, true, true)]
    [InlineData(Call.Put, Convoy.LeastCalls, false, true)] // Batches within one process do not wait.
    [InlineData(Call.Get, Convoy.LeastCalls, false, true)]
    [InlineData(Call.Scan, Convoy.LeastCalls, true, true)] // Scans, lease reads and stale reads form no convoy.
    [InlineData(Call.LeaseGet, Convoy.LeastCalls, true, true)]
    [InlineData(Call.StaleGet, Convoy.LeastCalls, true, true)]
    public void A_busy_client_sends_its_batches_to_several_groups_together(
        Call call, int calls, bool isRemote, bool leavesAlone)
    {
        var client = new Held(isRemote);
        List<Running<bool>> other = client.Send(call, "z", calls);
        List<Running<bool>> first = client.Send(call, "A", calls);
        List<Running<bool>> next = client.AnswerAndSend(call, "A", first, calls);
        Assert.Equal(leavesAlone ? ["z", "A"] : ["z"], client.Away);
        client.Answer("z", other);
        client.Cluster.RunUntil(() => client.Away.SequenceEqual(["A"]), Milliseconds(1), "the next batch has left");
        client.Answer("A", next);
    }

    [Theory]
    [InlineData(Call.Put)]
    [InlineData(Call.Get)]
    public void No_lane_waits_if_convoys_are_switched_off(Call call)
    {
        var client = new Held(isRemote: true, convoys: false);
        client.Send(call, "z", Convoy.LeastCalls);
        client.AnswerAndSend(call, "A", client.Send(call, "A", Convoy.LeastCalls), Convoy.LeastCalls);
        Assert.Equal(["z", "A"], client.Away);
    }

    [Theory]
    [InlineData(Call.Put, Call.Get)]
    [InlineData(Call.Get, Call.Put)]
    [InlineData(Call.Scan, Call.Get)]
    public void No_lane_waits_for_calls_of_another_kind(Call slow, Call fast)
    {
        var client = new Held(isRemote: true);
        List<Running<bool>> other = client.Send(slow, "z", Convoy.LeastCalls);
        List<Running<bool>> first = client.Send(fast, "A", Convoy.LeastCalls);
        List<Running<bool>> next = client.AnswerAndSend(fast, "A", first, Convoy.LeastCalls);
        Assert.Equal(["z", "A"], client.Away);
        client.Answer("A", next);
        client.Answer("z", other);
    }

    [Theory]
    [InlineData(Call.Put, Call.Get, true)]
    [InlineData(Call.Get, Call.Put, false)]
    public void Many_reads_make_a_few_writes_wait_for_each_other_but_not_the_reverse(
        Call many, Call few, bool leavesAlone)
    {
        var client = new Held(isRemote: true);
        // Calls that have ended must no longer count.
        client.Answer("z", client.Send(few, "z", Convoy.LeastCalls));
        client.Cluster.Scheduler.RunUntilIdle();
        client.Send(many, "z", Convoy.LeastCalls);
        client.Send(few, "z", 1);
        client.AnswerAndSend(few, "A", client.Send(few, "A", 1), 1);
        Assert.Equal(leavesAlone ? ["z", "z", "A"] : ["z", "z"], client.Away);
    }

    [Theory]
    [InlineData(1 << 10, false)]
    [InlineData(16 << 10, true)]
    public void No_lane_waits_for_a_group_whose_last_reply_was_large(int valueBytes, bool leavesAlone)
    {
        var client = new Held(isRemote: true, valueBytes);
        client.Answer("z", client.Send(Call.Get, "z", Convoy.LeastCalls));
        client.Send(Call.Get, "z", Convoy.LeastCalls);
        client.AnswerAndSend(Call.Get, "A", client.Send(Call.Get, "A", 1), 1);
        Assert.Equal(leavesAlone ? ["z", "A"] : ["z"], client.Away);
    }

    /// <summary>A group without a leader must not hold up the others again and again.</summary>
    [Theory]
    [InlineData(Call.Put)]
    [InlineData(Call.Get)]
    public void No_lane_waits_for_a_group_that_refused_its_batch(Call call)
    {
        var client = new Held(isRemote: true);
        List<Running<bool>> refused = client.Send(call, "z", Convoy.LeastCalls);
        client.Refuse("z");
        client.Cluster.RunUntil(() => client.Away.SequenceEqual(["z"]), Seconds(1), "it is asked again");
        List<Running<bool>> first = client.Send(call, "A", Convoy.LeastCalls);
        List<Running<bool>> next = client.AnswerAndSend(call, "A", first, Convoy.LeastCalls);
        Assert.Equal(["z", "A"], client.Away);
        client.Answer("A", next);
        client.Answer("z", refused);
    }

    public enum Call
    {
        Put,
        Get,
        Scan,
        LeaseGet,
        StaleGet,
    }

    private static TimeSpan Milliseconds(double milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private void Depart(params string[] who)
    {
        foreach (string one in who) _convoy.Depart(one);
    }

    /// <summary>
    /// A client of two groups, one with the key "A" and one with "z". Its batches stay in flight until the test
    /// releases them.
    /// </summary>
    private sealed class Held : IStoreConnection
    {
        private readonly List<(GroupId Group, TaskCompletionSource<bool> Gate)> _away = [];
        private readonly Dictionary<GroupId, string> _keys = [];
        private readonly KvClient _client;
        private bool _holds;

        public Held(bool isRemote, int valueBytes = 1, bool convoys = true)
        {
            IsRemote = isRemote;
            _client = new KvClient(this, Cluster.Time, Cluster.Scheduler, new() { Convoys = convoys }, seed: 1);
            foreach (string key in new[] { "A", "z" })
            {
                _keys[Cluster.Run(() => Cluster.GetRoutesAsync().AsTask())!.Ranges.Find(Bytes.Of(key)).Group] = key;
                // The first write of each group opens its session.
                Cluster.Put(_client, key, new string('0', valueBytes));
            }
            Assert.Equal(2, _keys.Count);
            _holds = true;
        }

        public StoreCluster Cluster { get; } = StoreCluster.Start(new StoreClusterOptions { Groups = 2 });

        public bool IsRemote { get; }

        /// <summary>The keys of the groups that have a batch in flight, in the order of sending.</summary>
        public IEnumerable<string> Away => _away.Select(batch => _keys[batch.Group]);

        public ValueTask<StoreRoutes?> GetRoutesAsync() => Cluster.GetRoutesAsync();

        public async Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
        {
            if (!_holds) return await Cluster.ExecuteAsync(group, request);
            var gate = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            _away.Add((group, gate));
            return await gate.Task
                ? await Cluster.ExecuteAsync(group, request)
                : GroupReply.Of(GroupReplyStatus.Unavailable);
        }

        public List<Running<bool>> Send(Call call, string key, int count)
        {
            List<Running<bool>> running = [.. Enumerable.Range(0, count).Select(_ => Begin(call, key))];
            Cluster.Scheduler.RunUntilIdle();
            Assert.Contains(key, Away);
            return running;
        }

        public void Answer(string key, List<Running<bool>> running)
        {
            Release(key, serves: true);
            Cluster.RunUntil(() => running.All(call => call.HasEnded), Seconds(1), $"the calls to {key} are answered");
            Assert.All(running, call => Assert.Null(call.Failure));
        }

        /// <summary>Begins the calls of the next batch, and then answers the current batch.</summary>
        public List<Running<bool>> AnswerAndSend(Call call, string key, List<Running<bool>> running, int count)
        {
            List<Running<bool>> next = [.. Enumerable.Range(0, count).Select(_ => Begin(call, key))];
            Answer(key, running);
            Cluster.Scheduler.RunUntilIdle();
            return next;
        }

        public void Refuse(string key) => Release(key, serves: false);

        private Running<bool> Begin(Call call, string key) => Cluster.Begin(() => call switch
        {
            Call.Put => _client.PutAsync(Bytes.Of(key), Bytes.Of("1")),
            Call.Get => _client.GetAsync(Bytes.Of(key)),
            Call.Scan => _client.ScanAsync(Bytes.Of(key), Bytes.Of(key + "0")).CountAsync().AsTask(),
            Call.LeaseGet => _client.GetAsync(Bytes.Of(key), new ReadOptions { Consistency = Consistency.Lease }),
            _ => _client.GetAsync(Bytes.Of(key), new ReadOptions { Consistency = Consistency.Stale }),
        });

        private void Release(string key, bool serves)
        {
            (GroupId Group, TaskCompletionSource<bool> Gate) batch = _away.First(away => _keys[away.Group] == key);
            _away.Remove(batch);
            batch.Gate.SetResult(serves);
        }
    }
}
