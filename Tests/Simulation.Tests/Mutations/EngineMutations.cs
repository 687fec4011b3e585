using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in how rows are kept on disk.</summary>
public sealed class EngineMutations
{
    [Fact]
    public void Detects_a_log_that_is_cut_before_the_rows_are_durable() => Mutation.IsFound(
        FaultPoint.RowsNotFlushed, "are missing",
        faults => new CheckpointTests(faults).Rows_whose_log_was_cut_survive_a_power_failure());

    [Fact]
    public void Detects_rows_that_are_stored_without_their_applied_entry() => Mutation.IsFound(
        FaultPoint.RowsWithoutAppliedEntry, "the row holds 'xyy'",
        faults => new CheckpointTests(faults).An_entry_is_applied_once_wherever_a_checkpoint_is_interrupted());

    [Fact]
    public void Detects_rows_that_are_ahead_of_the_log() => Mutation.IsFound(
        FaultPoint.RowsAheadOfLog, "which is not in its log",
        faults => new CheckpointTests(faults).A_checkpoint_waits_until_its_last_entry_is_in_the_replica_s_own_log());

    [Fact]
    public void Detects_a_snapshot_that_is_complete_before_it_is_stored() => Mutation.IsFound(
        FaultPoint.LastChunkNotAwaited, "the last chunk is taken before all are stored", TransferBufferTests.StoreAll);

    [Fact]
    public void Detects_a_copy_that_callers_starve() => Mutation.IsFound(
        FaultPoint.CopyStarvedByCallers, "the copy is late", CopyPaceTests.CopyBesideSlowCalls);

    [Fact]
    public void Detects_rows_that_return_after_a_split() => Mutation.IsFound(
        FaultPoint.CutRowsKept, "a row that is gone has returned",
        faults => Task.Run(() => RowsPropertyTests.RunAsync(RowsKind.Model, seed: 1, faults)).GetAwaiter().GetResult());

    [Fact]
    public void Detects_rows_that_are_deleted_while_the_log_names_them() => Mutation.IsFound(
        FaultPoint.RecordedRowsDeleted, "are missing",
        faults => new CheckpointTests(faults).The_rows_of_a_replica_that_opens_slowly_are_kept());

    [Fact]
    public void Detects_an_installation_that_a_crash_undoes() => Mutation.IsFound(
        FaultPoint.InstallationNotFlushed, "are missing",
        faults => new CheckpointTests(faults).An_installed_snapshot_survives_a_power_failure());

    [Fact]
    public void Detects_a_file_that_is_ingested_before_its_space_is_durable() => Mutation.IsFound(
        FaultPoint.IngestedBeforeNamed, "has returned",
        faults => new CheckpointTests(faults).Files_of_an_interrupted_installation_never_join_a_later_state());

    [Fact]
    public void Detects_a_replica_that_restores_other_rows() => Mutation.IsFound(
        FaultPoint.FillUnchecked, "has kept other rows",
        faults => new KeyValue.Tests.Maintenance.FillTests(faults).A_replica_with_another_copy_of_the_backup_is_replaced());

    [Fact]
    public void Detects_a_restore_that_ends_while_replicas_need_its_backup() => Mutation.IsFound(
        FaultPoint.FillEndsBeforeSnapshots, "still needs the backup",
        faults => new KeyValue.Tests.Maintenance.FillTests(faults)
            .A_restore_that_has_ended_survives_a_power_failure_without_its_backup());

    [Fact]
    public void Detects_deleted_rows_that_return() => Mutation.IsFound(
        FaultPoint.DeletedRowsKept, "has returned",
        faults => new CheckpointTests(faults).A_deleted_row_stays_deleted_after_a_restart());

    [Fact]
    public void Detects_a_summary_that_is_durable_before_its_value() => Mutation.IsFound(
        FaultPoint.SummaryBeforeValue, "a summary was wrong",
        faults => new RowSummaryTests(faults).A_summary_describes_its_row_wherever_a_checkpoint_is_interrupted());

    [Fact]
    public void Detects_a_summary_that_outlives_its_value() => Mutation.IsFound(
        FaultPoint.StaleSummaryKept, "a summary was wrong",
        faults => new RowSummaryTests(faults).A_summary_goes_when_its_row_shrinks_or_is_deleted());

    [Fact]
    public void Detects_a_range_deletion_in_every_checkpoint() => Mutation.IsFound(
        FaultPoint.EmptyRangeDeleted, "deleted again and again",
        faults => new CheckpointTests(faults).A_deleted_row_stays_deleted_after_a_restart());

    [Fact]
    public void Detects_an_election_that_a_stalled_engine_causes() => Mutation.IsFound(
        FaultPoint.MessagesWaitForEngine, "a stalled checkpoint caused an election",
        faults => new CheckpointTests(faults).A_stalled_checkpoint_causes_no_election());

    [Fact]
    public void Detects_an_installation_that_holds_up_other_groups() => Mutation.IsFound(
        FaultPoint.InstallationHoldsCheckpoints, "the checkpoint has ended",
        faults => new CheckpointTests(faults).A_checkpoint_does_not_wait_for_another_group_s_installation());
}
