using Orleans.Raft.Grains;

namespace Orleans.Raft.Orleans.Tests;

public sealed class TickGridTests
{
    [Theory]
    [InlineData(0, 25, 100)]
    [InlineData(3, 22, 97)]
    [InlineData(99, 1, 1)]
    [InlineData(1_030, 20, 70)]
    public void Timers_are_due_at_the_same_moments_whenever_they_are_set(long age, int next, int nextRare)
    {
        long now = 777;
        var grid = new TickGrid(TimeSpan.FromMilliseconds(25), () => now);
        now += age;
        Assert.Equal(TimeSpan.FromMilliseconds(next), grid.UntilNext());
        Assert.Equal(TimeSpan.FromMilliseconds(nextRare), grid.UntilNext(TimeSpan.FromMilliseconds(100)));
    }

    [Theory]
    [InlineData(3, 0, 22)]
    [InlineData(3, 21, 22)]
    [InlineData(3, 22, 47)]
    [InlineData(0, 100, 125)]
    public void A_pause_ends_at_the_first_tick_after_it(long age, int pause, int wait)
    {
        long now = 777;
        var grid = new TickGrid(TimeSpan.FromMilliseconds(25), () => now);
        now += age;
        Assert.Equal(TimeSpan.FromMilliseconds(wait), grid.UntilFirstAfter(TimeSpan.FromMilliseconds(pause)));
    }

    [Theory]
    [InlineData(0, 25)]
    [InlineData(90, 100)]
    [InlineData(99, 125)]
    public void A_node_is_not_ticked_just_before_its_rest_ends(int rest, int wait)
    {
        var grid = new TickGrid(TimeSpan.FromMilliseconds(25), () => 0);
        Assert.Equal(TimeSpan.FromMilliseconds(wait), grid.UntilEndOf(TimeSpan.FromMilliseconds(rest)));
    }

    [Theory]
    [InlineData(30, 100, 90)]
    [InlineData(30, 10, 30)]
    [InlineData(0.1, 5, 5)]
    public void An_interval_is_rounded_down_to_whole_ticks_but_lasts_at_least_one(double period, int interval, int wait)
    {
        var grid = new TickGrid(TimeSpan.FromMilliseconds(period), () => 0);
        Assert.Equal(TimeSpan.FromMilliseconds(wait), grid.UntilNext(TimeSpan.FromMilliseconds(interval)));
    }
}
