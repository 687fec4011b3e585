using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Maintenance;

public sealed class WorkMeterTests
{
    [Fact]
    public void Resumed_work_gets_its_time_left_from_what_was_done_since()
    {
        var meters = new WorkMeters();
        Assert.Equal(new("restore", 0.5, null), meters.Note("restore", done: 500, total: 1000, Seconds(100)));
        Assert.Equal(new("restore", 0.6, Seconds(40)), meters.Note("restore", done: 600, total: 1000, Seconds(110)));
        Assert.Equal([new("restore", 0.6, Seconds(40))], meters.All!);
        meters.End("restore");
        Assert.Null(meters.All);
    }

    [Fact]
    public void Work_that_begins_again_or_outgrows_its_estimate_stays_within_bounds()
    {
        var meters = new WorkMeters();
        meters.Note("backup", done: 50, total: 100, Seconds(0));
        Assert.Equal(new("backup", 0.1, null), meters.Note("backup", done: 10, total: 100, Seconds(5)));
        Assert.Equal(new("backup", 1, TimeSpan.Zero), meters.Note("backup", done: 120, total: 100, Seconds(9)));
    }
}
