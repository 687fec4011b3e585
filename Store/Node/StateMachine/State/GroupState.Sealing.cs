using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>A group whose store has been handed over to a standby.</content>
internal sealed partial class GroupState
{
    /// <summary>
    /// Whether the group refuses the reads and writes of applications. Invariant: it never becomes false again, and splits and
    /// merges pass it on.
    /// </summary>
    internal bool IsSealed { get; private set; }

    /// <summary>A frozen group's content must not change while it is being sent. The caller asks again later.</summary>
    private void Seal() => IsSealed |= Merges.Frozen is null;

    /// <summary>A transaction that has committed is still finished, and the store's own records are still written.</summary>
    private bool RefusesSealed(in ParsedOperation operation) => !Faults.Has(FaultPoint.WriteAfterSeal)
        && !Operation.IsResolving(operation.Kind) && !StoreRecords.IsWriteOf(in operation);

    /// <summary>The standby may have newer rows by now, and the caller's silo may not know that yet.</summary>
    private bool RefusesSealed(in ReadBatchReader read) => !Faults.Has(FaultPoint.ReadAfterSeal) && !StoreRecords.IsReadOf(in read);
}
