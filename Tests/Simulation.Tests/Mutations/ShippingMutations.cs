using Orleans.Raft.Core;
using Orleans.Raft.Simulation.Tests;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in continuous backups and the standby.</summary>
public sealed class ShippingMutations
{
    [Fact]
    public void Detects_a_cut_that_trusts_one_replica() => Mutation.IsFound(
        FaultPoint.QuietByOneReplica, "the simulator finds", Mutation.Simulate(firstSeed: 3));

    [Fact]
    public void Detects_a_cut_that_passes_a_write_in_a_quiet_group() => Mutation.IsFound(
        FaultPoint.QuietOnlyBeforeHold, "the simulator finds", Mutation.Simulate(firstSeed: 28));

    [Fact]
    public void Detects_a_cut_that_leaves_out_an_abandoned_lock() => Mutation.IsFound(
        FaultPoint.OpenTransactionCountsAsQuiet, "is torn", ShippingTests.AbandonCommit);

    [Fact]
    public void Detects_shipping_that_sticks_after_a_split() => Mutation.IsFound(
        FaultPoint.CutKeepsOldGroups, "shipping waits", Mutation.Simulate(firstSeed: 1));

    [Fact]
    public void Detects_a_range_delete_that_is_not_shipped() => Mutation.IsFound(
        FaultPoint.RangeDeleteHiddenFromBackups, "differs from", Mutation.Simulate(firstSeed: 2));

    [Fact]
    public void Detects_shipping_that_stops_with_one_silo() => Mutation.IsFound(
        FaultPoint.ShipperNeverReplaced, "shipping waits", Mutation.Simulate(firstSeed: 3));

    [Fact]
    public void Detects_merged_segments_that_drop_a_delete() => Mutation.IsFound(
        FaultPoint.MergeDropsDeletions, "the simulator finds", Mutation.Simulate(firstSeed: 2));

    [Fact]
    public void Detects_a_hole_that_stays_until_the_restore() => Mutation.IsFound(
        FaultPoint.HoleNotNoticed, "a log that has the last write", Mutation.Simulate(firstSeed: 65));

    [Fact]
    public void Detects_a_promotion_before_the_first_load_has_ended() => Mutation.IsFound(
        FaultPoint.PromotedBeforeLoad, "the simulator finds", Mutation.Simulate(firstSeed: 10));

    [Fact]
    public void Detects_a_write_that_is_acknowledged_after_a_demotion() => Mutation.IsFound(
        FaultPoint.WriteAfterSeal, "the simulator finds", Mutation.Simulate(firstSeed: 4));

    [Fact]
    public void Detects_a_read_that_a_retired_cluster_serves() => Mutation.IsFound(
        FaultPoint.ReadAfterSeal, "the retired cluster has served a read", Mutation.Simulate(firstSeed: 4));
}
