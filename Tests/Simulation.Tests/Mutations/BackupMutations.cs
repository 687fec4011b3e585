using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Maintenance;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in backups.</summary>
public sealed class BackupMutations
{
    [Fact]
    public void Detects_a_backup_image_captured_after_writes_have_resumed() => Mutation.IsFound(
        FaultPoint.ImagePinnedAfterWrites, "the image has", ImageTests.PinLate);

    [Fact]
    public void Detects_a_backup_that_omits_prepared_writes_of_a_committed_transaction() => Mutation.IsFound(
        FaultPoint.BackupDropsPreparedWrites, "the image has", ImageTests.TakeAfterDecision);

    [Fact]
    public void Detects_a_backup_of_changes_without_deletions() => Mutation.IsFound(
        FaultPoint.DeletionHiddenFromBackups, "differs from a full one", ChangesTests.WriteAndDelete);

    [Fact]
    public void Detects_a_backup_of_changes_that_misses_a_merge() => Mutation.IsFound(
        FaultPoint.MergeHiddenFromBackups, "differs from a full one", ChangesTests.SplitAndMerge);

    [Fact]
    public void Detects_a_stalled_restore_that_brings_back_a_deleted_row() => Mutation.IsFound(
        FaultPoint.LoadAfterRestore, "the row has returned", RestoreTests.FillLate);
}
