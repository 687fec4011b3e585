namespace Orleans.Raft.Bench.Tests;

/// <summary>A load at a fixed rate must not hide a store's pauses by waiting for them.</summary>
public sealed class FixedRateTests
{
    [Fact]
    public async Task All_calls_start_although_none_is_answered()
    {
        var answers = new TaskCompletionSource();
        int started = 0;
        var load = new FixedRate(perSecond: 1000, kinds: 2, _ =>
        {
            if (++started == 50) answers.SetResult();
            return answers.Task;
        });

        CallTimes times =
            await load.RunAsync(TimeSpan.FromMilliseconds(50), default).WaitAsync(TimeSpan.FromMinutes(2));

        Assert.Equal((25, 25), (times.Latency(kind: 0).Count, times.Latency(kind: 1).Count));
        // The first call was planned 49 ms before the last, and no call starts early.
        Assert.True(times.Latency().MaxNanoseconds >= 49_000_000);
    }

    [Fact]
    public async Task Failed_calls_are_counted_by_name_and_have_a_latency()
    {
        var load = new FixedRate(
            perSecond: 1000, kinds: 2, kind => kind == 0 ? throw new TimeoutException() : Task.CompletedTask);

        CallTimes times = await load.RunAsync(TimeSpan.FromMilliseconds(10), default);

        Assert.Equal("5 TimeoutException", CallTimes.Describe(times.Failures()));
        Assert.Equal(10, times.Latency().Count);
    }

    [Fact]
    public void A_slow_call_belongs_to_the_second_for_which_it_was_planned()
    {
        var times = new CallTimes();
        times.Add(kind: 0, TimeSpan.FromSeconds(0.9), latency: TimeSpan.FromSeconds(3), "Unavailable");
        times.Add(kind: 0, TimeSpan.FromSeconds(1), latency: TimeSpan.FromMilliseconds(2), failure: null);

        Assert.Equal(2, times.Seconds);
        Assert.Equal(3000, times.Latency(end: 1).QuantileMilliseconds(1));
        Assert.Equal(2, times.Latency(start: 1).QuantileMilliseconds(1));
        Assert.Empty(times.Failures(start: 1));
    }
}
