namespace Orleans.Raft.KeyValue.Tests.Routing;

public sealed class StragglerTests
{
    [Theory]
    [InlineData(0, 4)]
    [InlineData(2.2, 5)]
    [InlineData(10, 20)]
    [InlineData(100, 50)]
    public void The_wait_is_two_round_trips_in_whole_milliseconds_within_bounds(double roundTrip, int wait) =>
        Assert.Equal(TimeSpan.FromMilliseconds(wait), StragglerWait.After(TimeSpan.FromMilliseconds(roundTrip)));

    [Fact]
    public void A_pause_doubles_each_time_up_to_its_limit()
    {
        var pause = new StragglerPause(firstDepartures: 2, mostDepartures: 5);
        Assert.False(pause.SkipDeparture());
        foreach (int expected in new[] { 2, 4, 5, 5 })
        {
            pause.NoteLate();
            Assert.Equal(expected, Enumerable.Range(0, 10).Count(_ => pause.SkipDeparture()));
        }
    }
}
