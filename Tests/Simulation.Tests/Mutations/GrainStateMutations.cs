using Orleans.Raft.Core;
using Orleans.Raft.Simulation.Tests;
using Xunit.Abstractions;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in grain state. The simulator must find most of them.</summary>
public sealed class GrainStateMutations(ITestOutputHelper output)
{
    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_write_that_misses_a_new_index() => Mutation.IsFound(
        FaultPoint.WriteIgnoresGuard, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_build_that_indexes_an_outdated_state() => Mutation.IsFound(
        FaultPoint.BuildIgnoresVersion, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_duplicate_that_is_written_during_a_build() => Mutation.IsFound(
        FaultPoint.ClaimDuringBuild, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_state_that_expires_by_a_corrected_rule() => Mutation.IsFound(
        FaultPoint.ExpiryByFormerRule, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_sweep_that_removes_the_chunks_of_a_moved_state() => Mutation.IsFound(
        FaultPoint.SweepIgnoresMarker, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_query_that_misses_a_state_whose_value_has_changed() => Mutation.IsFound(
        FaultPoint.QuerySkipsMovedStates, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_count_that_misses_a_state_whose_value_has_changed() => Mutation.IsFound(
        FaultPoint.CountIgnoresMovedStates, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_reverse_page_that_misses_a_state_whose_value_has_changed() => Mutation.IsFound(
        FaultPoint.TopIgnoresMovedStates, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_torn_commit_of_several_states() => Mutation.IsFound(
        FaultPoint.StatesCommittedApart, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_history_that_loses_a_large_version() => Mutation.IsFound(
        FaultPoint.HistoryLosesChunks, output);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_patch_that_is_applied_to_other_bytes() => Mutation.IsFound(
        FaultPoint.PatchTrustsVersion, "has bytes that nobody wrote", PatchRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_damaged_replica_that_skips_a_patch() => Mutation.IsFound(
        FaultPoint.ReplicaJudgesPatch, "a replica has skipped a write", PatchRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_patch_that_is_checked_before_a_restore_and_applied_after_it() => Mutation.IsFound(
        FaultPoint.PatchPassesRestore, "a sound replica has stopped", PatchRun.Check);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_new_feed_that_sends_an_outdated_state() => Mutation.IsFound(
        FaultPoint.FeedSendsOutdatedState, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_events_that_are_appended_again_after_a_lost_answer() => Mutation.IsFound(
        FaultPoint.AppendForgetsLostAnswer, output);

    [Fact]
    public void Detects_a_cleared_state_that_returns_from_a_kept_row() => Mutation.IsFound(
        FaultPoint.ClearUncoversKeptRow, "a grain reads 'old' instead of ''", KeptRowRun.Check);

    [Fact]
    public void Detects_an_expired_state_that_returns_from_a_kept_row() => Mutation.IsFound(
        FaultPoint.ExpiryUncoversKeptRow, "a grain reads 'old' instead of ''", KeptRowRun.Check);

    [Fact]
    public void Detects_data_that_begins_empty_after_a_move_of_other_data() => Mutation.IsFound(
        FaultPoint.MoveCountsForAllData, "begins empty", DeploymentRun.Check);
}
