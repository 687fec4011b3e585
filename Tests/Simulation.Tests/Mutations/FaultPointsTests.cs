using Orleans.Raft.Core;

namespace Orleans.Raft.Mutations;

public sealed class FaultPointsTests
{
    /// <summary>
    /// If one switch enabled several bugs, a test might detect a different bug than the one it targets.
    /// </summary>
    [Fact]
    public void Switching_on_one_bug_switches_on_no_other()
    {
        FaultPoint[] all = Enum.GetValues<FaultPoint>();
        Assert.All(all, point => Assert.Equal([point], all.Where(new FaultPoints(point).Has)));
        Assert.DoesNotContain(all, default(FaultPoints).Has);
    }
}
