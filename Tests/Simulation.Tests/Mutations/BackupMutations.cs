using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Maintenance;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in backups.</summary>
public sealed class BackupMutations
{
    [Fact]
    public void An_image_pinned_after_later_writes_is_found() => Mutation.IsFound(
        FaultPoint.ImagePinnedAfterWrites, "the image has", ImageTests.PinLate);

    [Fact]
    public void A_backup_without_committed_prepared_writes_is_found() => Mutation.IsFound(
        FaultPoint.BackupDropsPreparedWrites, "the image has", ImageTests.TakeAfterDecision);
}
