using Orleans.Raft.Core;
using Orleans.Raft.Simulation.Tests;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>The protocol of atomic calls under the simulator, and its deliberate bugs.</summary>
public sealed class AtomicMutations
{
    [Fact]
    public void Atomic_calls_take_effect_exactly_as_their_callers_are_told() =>
        Assert.True(Enumerable.Range(0, Effort.Of(3, 300))
            .Sum(run => AtomicRun.Run((Effort.Seed % 1_000_000) + 12 + run)) > 10);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_reply_that_is_sent_before_its_commit() => Mutation.IsFound(
        FaultPoint.ReplyBeforeCommit, "a reply that was not stored", AtomicRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_an_atomic_call_that_runs_twice() => Mutation.IsFound(
        FaultPoint.RepeatIgnoresReceipt, "has taken effect twice", AtomicRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_late_attempt_that_commits_after_its_repeat_has_thrown() => Mutation.IsFound(
        FaultPoint.ExceptionFencesNothing, "its caller was told otherwise", AtomicRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_an_outcome_that_rests_on_an_outdated_activation() => Mutation.IsFound(
        FaultPoint.AtomicCallTrustsActivation, "a state that was out of date", AtomicRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_late_attempt_that_commits_under_a_name_that_an_outage_has_left_open() => Mutation.IsFound(
        FaultPoint.OpenNameAdmitsLateAttempt, "its caller was told otherwise", AtomicRun.Check);
}
