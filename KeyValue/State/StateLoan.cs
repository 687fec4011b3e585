namespace Orleans.Raft.KeyValue;

/// <summary>
/// A snapshot of a <see cref="GroupState"/> that is read once and then given back, which makes later writes cheaper.
/// Until then the first overwrite of each row allocates its value. A loan that never ends is safe.
/// </summary>
internal sealed class StateLoan(GroupStateSnapshot snapshot, OrderedMap[] families)
{
    private GroupStateSnapshot? _snapshot = snapshot;

    /// <summary>Any thread may read it until the loan ends. No state may be made from it.</summary>
    public GroupStateSnapshot Snapshot =>
        _snapshot ?? throw new InvalidOperationException("cannot read a snapshot whose loan has ended");

    /// <summary>
    /// Lets the state overwrite the snapshot's rows. Call it when nothing reads them any more, and not while the state
    /// is in use on another thread. A second call does nothing.
    /// </summary>
    public void End()
    {
        if (_snapshot is null) return;
        _snapshot = null;
        foreach (OrderedMap family in families) family.EndLoan();
    }
}
