using Orleans.Raft.Core;

namespace Orleans.Raft.Mutations;

public sealed class FaultPointsTests
{
    /// <summary>Otherwise a test might find a different bug than the one it looks for.</summary>
    [Fact]
    public void Switching_on_one_bug_switches_on_no_other()
    {
        FaultPoint[] all = Enum.GetValues<FaultPoint>();
        Assert.All(all, point => Assert.Equal([point], all.Where(new FaultPoints(point).Has)));
        Assert.DoesNotContain(all, default(FaultPoints).Has);
    }
}
