namespace Orleans.Raft.KeyValue;

/// <summary>The result of a transaction.</summary>
/// <param name="Conflict">
/// The first condition that failed, in which case nothing was written. Null if the transaction committed.
/// </param>
/// <param name="Versions">The version assigned to each write, in order; empty if nothing was written. It is 0 for the
/// renewal of a missing key.</param>
public sealed record TransactionResult(TransactionConflict? Conflict, IReadOnlyList<long> Versions)
{
    /// <summary>Whether all conditions held and all writes were applied.</summary>
    public bool Committed => Conflict is null;

    /// <summary>The new value of each increment, in order; empty if nothing was written.</summary>
    public IReadOnlyList<long> Counters { get; init; } = [];
}

/// <summary>A condition that did not hold.</summary>
/// <param name="Condition">The condition's index, in the order of the transaction's reads and requirements. If ranges
/// that overlap or touch had to be joined to fit the limits, it is the index of the first of them.</param>
/// <param name="Key">For a range, the start of a part that has changed.</param>
/// <param name="Version">The version that the key had; 0 if the key was missing, and for a range.</param>
public sealed record TransactionConflict(int Condition, ReadOnlyMemory<byte> Key, long Version);

/// <summary>The result of a conditional write.</summary>
/// <param name="Version">
/// The version assigned to the write if it was applied. Otherwise the version that the key had, or 0 if the key was
/// missing.
/// </param>
public readonly record struct WriteResult(bool Applied, long Version);
