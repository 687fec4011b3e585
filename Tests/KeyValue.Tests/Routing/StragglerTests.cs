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
    public void A_lane_that_keeps_holding_up_its_bundle_travels_alone_for_longer_each_time()
    {
        var lateness = new Lateness();
        Assert.Equal([1, 2, 4, 0, 1], Array.ConvertAll([true, true, true, false, true], wasLate =>
        {
            lateness.NoteBundle(wasLate);
            return CountPause(lateness, travelsAlone: true);
        }));
    }

    [Fact]
    public void A_lane_whose_whole_silo_is_late_is_not_waited_for_but_stays_in_its_bundle()
    {
        var lateness = new Lateness();
        foreach (int pause in new[] { 1, 2, 4, 8, 16, 32, 32 })
        {
            lateness.NoteRound(wasLate: true);
            lateness.NoteBundle(wasLate: false);
            Assert.Equal(pause, CountPause(lateness, travelsAlone: false));
            lateness.NoteBundle(wasLate: false);
        }
        lateness.NoteRound(wasLate: false);
        Assert.False(lateness.IsLate);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_batch_that_was_late_in_its_bundle_counts_once_whatever_its_round_finds(bool isLateInRound)
    {
        var lateness = new Lateness();
        lateness.NoteBundle(wasLate: true);
        lateness.NoteRound(isLateInRound);
        Assert.Equal(1, CountPause(lateness, travelsAlone: true));
    }

    /// <summary>Sends batches up to the first one after the pause.</summary>
    private static int CountPause(Lateness lateness, bool travelsAlone)
    {
        int batches = 0;
        for (; lateness.NoteDeparture(); batches++) Assert.Equal(travelsAlone, lateness.TravelsAlone);
        Assert.False(lateness.TravelsAlone);
        return batches;
    }
}
