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

    /// <summary>The remaining time to live after each increment with bounds, in order.</summary>
    internal IReadOnlyList<TimeSpan?> TimesLeft { get; init; } = [];

    /// <summary>The result of a transaction whose only increment has bounds, and whose other conditions hold.</summary>
    internal CounterResult ToCounter() => Conflict?.Counter ?? new(Applied: true, Counters[0], TimesLeft[0]);
}

/// <summary>A condition that did not hold.</summary>
/// <param name="Condition">The condition's index, in the order of the transaction's reads and requirements. If ranges
/// that overlap or touch had to be joined to fit the limits, it is the index of the first of them. The bounds of an
/// increment are checked last, and their index is the number of conditions plus the index of the write.</param>
/// <param name="Key">For a range, the start of a part that has changed.</param>
/// <param name="Version">The version that the key had; 0 if the key was missing, and for a range.</param>
public sealed record TransactionConflict(int Condition, ReadOnlyMemory<byte> Key, long Version)
{
    /// <summary>What an increment found if it would have passed its bounds; null for any other condition.</summary>
    public CounterResult? Counter { get; init; }
}

/// <summary>The result of an increment with bounds.</summary>
/// <param name="Applied">False if the sum would have passed a bound, so that nothing was changed.</param>
/// <param name="Value">The new value if the increment was applied, and otherwise the present one.</param>
/// <param name="TimeLeft">How much longer the key lives; null if it never expires, or is missing.</param>
public readonly record struct CounterResult(bool Applied, long Value, TimeSpan? TimeLeft);

/// <summary>The result of a conditional write.</summary>
/// <param name="Version">
/// The version assigned to the write if it was applied. Otherwise the version that the key had, or 0 if the key was
/// missing.
/// </param>
public readonly record struct WriteResult(bool Applied, long Version);
