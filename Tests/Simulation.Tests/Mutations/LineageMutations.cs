using Orleans.Raft.Core;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in a silo's life and in the lineage. Each hunt begins with a seed that has found its bug.</summary>
[Trait(Tier.Name, Tier.Hunt)]
public sealed class LineageMutations
{
    [Fact]
    public void Detects_a_silo_that_serves_before_it_has_decided() => Mutation.IsFound(
        FaultPoint.ServesBeforeDecision, "serves a store that is not whole", 1);

    [Fact]
    public void Detects_a_silo_that_neither_serves_nor_is_refused() => Mutation.IsFound(
        FaultPoint.RefusalIgnored, "neither serves nor is refused", 1);

    [Fact]
    public void Detects_a_restore_that_replaces_a_live_store() => Mutation.IsFound(
        FaultPoint.RestoreDoesNotAsk, "has replaced the live", 7);

    [Fact]
    public void Detects_a_lost_region_that_restores_itself() => Mutation.IsFound(
        FaultPoint.ReplacedClusterRestores, "restores itself after its replacement", 20);

    [Fact]
    public void Detects_a_restore_that_stops_production() => Mutation.IsFound(
        FaultPoint.SuccessorRetiresStore, "is retired without a command", 5);

    [Fact]
    public void Detects_a_copy_that_ships_into_the_same_log() => Mutation.IsFound(
        FaultPoint.ForeignFileAccepted, "share a folder", 3);

    [Fact]
    public void Detects_two_histories_with_good_health() => Mutation.IsFound(
        FaultPoint.RivalNotReported, "does not report", 3);

    [Fact]
    public void Detects_a_restore_that_guesses() => Mutation.IsFound(
        FaultPoint.RestoreGuessesHistory, "has guessed", 22);

    [Fact]
    public void Detects_the_promotion_of_an_abandoned_history() => Mutation.IsFound(
        FaultPoint.StandbyIgnoresLineage, "was promoted although", 77);

    [Fact]
    public void Detects_a_lost_cluster_that_cannot_restore_itself() => Mutation.IsFound(
        FaultPoint.SuccessionNotRecorded, "reports in vain that the destination holds several timelines", 1);

    [Fact]
    public void Detects_backups_into_an_empty_mount_point() => Mutation.IsFound(
        FaultPoint.EmptyMountTrusted, "trusts an empty mount point", 9);

    [Fact]
    public void Detects_a_stop_that_leaves_writes_behind() => Mutation.IsFound(
        FaultPoint.StopDoesNotShip, "has stopped without shipping", 3);

    [Fact]
    public void Detects_a_demotion_that_drops_what_grains_save() => Mutation.IsFound(
        FaultPoint.DemotionClosesFirst, "could not save", 7);

    [Fact]
    public void Detects_a_demotion_that_relies_on_a_dead_standby() => Mutation.IsFound(
        FaultPoint.AnyStandbyCounts, "does not warn", 52);
}
