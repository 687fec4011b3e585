using Orleans.Raft.Core;
using Orleans.Raft.Simulation.Tests;
using Xunit.Abstractions;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in continuous backups and the standby.</summary>
public sealed class ShippingMutations(ITestOutputHelper output)
{
    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_cut_that_trusts_one_replica() => Mutation.IsFound(
        FaultPoint.QuietByOneReplica, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_cut_that_passes_a_write_in_a_quiet_group() => Mutation.IsFound(
        FaultPoint.QuietOnlyBeforeHold, output);

    [Fact]
    public void Detects_a_cut_that_leaves_out_an_abandoned_lock() => Mutation.IsFound(
        FaultPoint.OpenTransactionCountsAsQuiet, "is torn", ShippingTests.AbandonCommit);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_shipping_that_sticks_after_a_split() => Mutation.IsFound(
        FaultPoint.CutKeepsOldGroups, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_range_delete_that_is_not_shipped() => Mutation.IsFound(
        FaultPoint.RangeDeleteHiddenFromBackups, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_shipping_that_stops_with_one_silo() => Mutation.IsFound(
        FaultPoint.ShipperNeverReplaced, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_merged_segments_that_drop_a_delete() => Mutation.IsFound(
        FaultPoint.MergeDropsDeletions, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_hole_that_stays_until_the_restore() => Mutation.IsFound(
        FaultPoint.HoleNotNoticed, output);

    [Fact]
    public void Detects_a_full_backup_that_stays_in_the_archive() => Mutation.IsFound(
        FaultPoint.UnreadableFileTrusted, "no problem is reported", BucketTests.ArchiveFull);

    [Fact]
    public void Detects_a_stray_segment_that_stays_until_the_restore() => Mutation.IsFound(
        FaultPoint.StraySegmentTrusted, "does not build on", BucketTests.ReplaceSegment);

    [Fact]
    public void Detects_lost_moments_that_health_hides() => Mutation.IsFound(
        FaultPoint.LostMomentsNotReported, "no problem is reported", BucketTests.LoseOldSegment);

    [Fact]
    public void Detects_shipping_to_a_server_that_overwrites_large_files() => Mutation.IsFound(
        FaultPoint.PartsNotProbed, "has shipped", BucketTests.ShipToCarelessServer);

    [Fact]
    public void Detects_a_restore_that_passes_over_an_unreadable_store() => Mutation.IsFound(
        FaultPoint.UnreadableStoreIgnored, "has guessed", BucketTests.HideStore);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_promotion_before_the_first_load_has_ended() => Mutation.IsFound(
        FaultPoint.PromotedBeforeLoad, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_write_that_is_acknowledged_after_a_demotion() => Mutation.IsFound(
        FaultPoint.WriteAfterSeal, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_read_that_a_retired_cluster_serves() => Mutation.IsFound(
        FaultPoint.ReadAfterSeal, output);
}
