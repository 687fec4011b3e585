using Orleans.Raft.Core;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in grain state, which the simulator must find.</summary>
public sealed class GrainStateMutations
{
    private const int MostSeeds = 200;

    [Fact]
    public void Detects_a_write_that_misses_a_new_index() => Mutation.IsFound(
        FaultPoint.WriteIgnoresGuard, "the simulator finds", Simulate(firstSeed: 1));

    [Fact]
    public void Detects_a_build_that_indexes_an_outdated_state() => Mutation.IsFound(
        FaultPoint.BuildIgnoresVersion, "the simulator finds", Simulate(firstSeed: 23));

    [Fact]
    public void Detects_a_duplicate_that_is_written_during_a_build() => Mutation.IsFound(
        FaultPoint.ClaimDuringBuild, "the simulator finds", Simulate(firstSeed: 11));

    [Fact]
    public void Detects_a_state_that_expires_by_a_corrected_rule() => Mutation.IsFound(
        FaultPoint.ExpiryByFormerRule, "the simulator finds", Simulate(firstSeed: 1));

    [Fact]
    public void Detects_a_sweep_that_removes_the_chunks_of_a_moved_state() => Mutation.IsFound(
        FaultPoint.SweepIgnoresMarker, "the simulator finds", Simulate(firstSeed: 27));

    [Fact]
    public void Detects_a_query_that_misses_a_state_whose_value_has_changed() => Mutation.IsFound(
        FaultPoint.QuerySkipsMovedStates, "the simulator finds", Simulate(firstSeed: 1));

    [Fact]
    public void Detects_events_that_are_appended_again_after_a_lost_answer() => Mutation.IsFound(
        FaultPoint.AppendForgetsLostAnswer, "its writer was told to repeat it", Simulate(firstSeed: 1));

    /// <param name="firstSeed">Finds the bug. If a change to the store outdates it, the test only takes longer.</param>
    private static Action<FaultPoints> Simulate(ulong firstSeed) => faults =>
    {
        // The hunt repeats its run without the bug by itself.
        if (Enum.GetValues<FaultPoint>().Where(faults.Has).ToArray() is not [var bug]) return;
        var options = new SimulationOptions
        {
            Bug = bug,
            States = true,
            Storage = SimulatedStorage.Disks,
            Duration = TimeSpan.FromSeconds(12),
        };
        if (BugHunt.Find(options, firstSeed, MostSeeds, workers: 1) is { } found)
            Assert.Fail($"With {found.Options.Arguments}, the simulator finds that {found.Violations[0]}");
    };
}
