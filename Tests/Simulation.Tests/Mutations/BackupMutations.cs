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
}
