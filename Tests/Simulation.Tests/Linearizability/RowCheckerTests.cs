namespace Orleans.Raft.Linearizability.Tests;

/// <summary>
/// A script lists what happens to one key, one step per second. "w2a" writes the value a and gets version 2, "r2a"
/// reads it, and "c2a" is the change that a watch receives. Without a value the row is gone. "start" starts a watch,
/// and "." lets a second pass.
/// </summary>
public sealed class RowCheckerTests
{
    [Theory]
    [InlineData("w2a r2a w3 r0 w7a r9b", null)]
    [InlineData("w5a w6 w2b", "version did not grow")]
    [InlineData("w2a w3b r2a", "version did not grow")]
    [InlineData("r2a w2a", "version did not grow")]
    [InlineData("w2a w2a", "version used twice")]
    [InlineData("w2a r2b", "version used twice")]
    public void Versions_must_grow(string script, string? expected) =>
        Assert.Equal(expected, KindOf(VersionChecker.FindAnomaly(Parse(script).Calls)));

    [Fact]
    public void Concurrent_writes_may_get_their_versions_in_any_order() => Assert.Null(VersionChecker.FindAnomaly(
        [new("k", 3, "a", Invoked: 0, Returned: 2, IsWrite: true), new("k", 2, "b", Invoked: 1, Returned: 3, IsWrite: true)]));

    [Theory]
    [InlineData("w2a start r2a w3b w4 c3b c4 r0", null)]
    [InlineData("w2a start c2a", null)]
    [InlineData("start w2a w3b c2a start w4c c4c", null)]
    [InlineData("w2a", "the watch never started")]
    [InlineData("start w2a c2a c2a", "watch repeats or reorders")]
    [InlineData("start w2a w3b c3b c2a", "watch repeats or reorders")]
    [InlineData("start w2a c2b", "watch differs")]
    [InlineData("start w2a", "watch skips")]
    [InlineData("start w2a w3b c3b start", "watch skips")]
    [InlineData("start c2a r3b c4c start", "watch skips")]
    [InlineData("start r2a r3b", "watch skips")]
    [InlineData("start w2a c2a r0", "watch skips")]
    public void A_watch_must_have_no_gap_and_no_repeat(string script, string? expected)
    {
        (List<RowObservation> calls, List<WatchPeriod> periods) = Parse(script);
        Assert.Equal(expected, KindOf(WatchChecker.FindAnomaly(periods, calls)));
    }

    [Theory]
    [InlineData("w2a r2a r2a r0", 0, null)]
    [InlineData("w2a . . . r2a r0", 0, null)]
    [InlineData("r0 r0", 0, null)]
    [InlineData("w2a . r0", 0, "row expired early")]
    [InlineData("w2a start c3", 0, "row expired early")]
    [InlineData("w2a . . . . r2a", 0, "row served late")]
    [InlineData("w2a . . . . r2a", 1, null)]
    public void A_row_with_a_time_to_live_of_three_seconds_must_expire_in_the_fourth(
        string script, int lostSeconds, string? expected)
    {
        (List<RowObservation> calls, List<WatchPeriod> periods) = Parse(script);
        var checker = new DeadlineChecker { LostTime = (_, _, _) => TimeSpan.FromSeconds(lostSeconds) };
        Assert.Equal(expected, KindOf(checker.FindAnomaly(
            [new ExpiringRow("k", Invoked: 0, TimeSpan.FromSeconds(3))], calls, periods.SelectMany(p => p.Changes))));
    }

    private static string? KindOf(string? anomaly) => anomaly?.Split(':')[0];

    private static (List<RowObservation> Calls, List<WatchPeriod> Periods) Parse(string script)
    {
        List<RowObservation> calls = [], changes = [];
        List<WatchPeriod> periods = [];
        foreach ((int second, string step) in script.Split(' ').Index())
        {
            long now = second * TimeSpan.TicksPerSecond;
            if (step == "start") periods.Add(new WatchPeriod(now, changes = []));
            if (step is "start" or ".") continue;
            (step[0] == 'c' ? changes : calls).Add(
                new RowObservation("k", step[1] - '0', step.Length > 2 ? step[2..] : null, now, now + 1, step[0] == 'w'));
        }
        return (calls, periods);
    }
}
