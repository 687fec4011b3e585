using Orleans.Raft.Core;
using Orleans.Raft.Simulation.Tests;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>The protocol of staged calls under the simulator, and its deliberate bugs.</summary>
public sealed class StagedCallMutations
{
    [Fact]
    public void Each_stored_call_takes_effect_or_is_refused_once_and_in_its_order() =>
        Assert.True(Enumerable.Range(0, Effort.Of(3, 300))
            .Sum(run => StagedCallRun.Run((Effort.Seed % 1_000_000) + 6 + run)) > 30);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_staged_call_that_is_lost() => Mutation.IsFound(
        FaultPoint.UnansweredCallDeleted, "a call is lost", StagedCallRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_staged_call_that_runs_twice() => Mutation.IsFound(
        FaultPoint.DeliveryLeavesNoMark, "has taken effect twice", StagedCallRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_duplicate_that_takes_effect_after_its_refusal() => Mutation.IsFound(
        FaultPoint.RefusalLeavesNoMark, "although it was refused", StagedCallRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_staged_call_whose_mark_covers_an_earlier_one() => Mutation.IsFound(
        FaultPoint.StagedCallOvertakes, "a call is lost", StagedCallRun.Check);
}
