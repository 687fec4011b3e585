namespace Orleans.Raft.KeyValue;

/// <summary>A write that a transaction has collected, as far as the transaction's own reads need it.</summary>
/// <param name="Value">The new value of a put; null for a delete. An increment and a renewal ignore it.</param>
/// <param name="Amount">What an increment adds; null for other writes.</param>
internal readonly record struct OwnWrite(
    ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value, long? Amount, bool IsRenewal);

/// <summary>A row that a transaction has read.</summary>
/// <param name="Version">0 if the transaction has written the row itself.</param>
internal readonly record struct SeenRow(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Version);

/// <summary>The rules that the transactions of <c>IKeyValueStore</c> and of <c>IKvGrain</c> have in common.</summary>
/// <remarks><c>Grains.Interfaces</c> compiles this file too, because a plain client has nothing else.</remarks>
internal static class TransactionRules
{
    private static readonly Comparer<ReadOnlyMemory<byte>> s_keyOrder =
        Comparer<ReadOnlyMemory<byte>>.Create(static (one, other) => one.Span.SequenceCompareTo(other.Span));

    /// <summary>Whether a key lies in a range. An empty end is open.</summary>
    public static bool IsWithin(ReadOnlySpan<byte> key, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        key.SequenceCompareTo(start) >= 0 && (end.IsEmpty || key.SequenceCompareTo(end) < 0);

    /// <summary>The value that a key has after a write; null if the key is then missing.</summary>
    /// <param name="refuse">Makes the exception for a failed increment.</param>
    public static ReadOnlyMemory<byte>? ValueAfter(
        in OwnWrite write, ReadOnlyMemory<byte>? old, CreateError<Exception> refuse)
    {
        if (write.Amount is not { } amount) return write.IsRenewal ? old : write.Value;
        ReadOnlySpan<byte> text = old is { } number ? number.Span : CounterText.Missing;
        return CounterText.TryAdd(text, amount, out long sum)
            ? CounterText.Format(sum, stackalloc byte[CounterText.MaxBytes]).ToArray()
            : throw CounterText.Refusal(CounterText.IsNumber(text), refuse);
    }

    /// <summary>The rows of a range as they will be after the transaction's writes to it, in key order.</summary>
    /// <inheritdoc cref="ValueAfter" path="/param"/>
    public static IEnumerable<SeenRow> LayOver(
        IEnumerable<SeenRow> stored, IEnumerable<OwnWrite> writes, CreateError<Exception> refuse)
    {
        var rows = new SortedDictionary<ReadOnlyMemory<byte>, SeenRow>(s_keyOrder);
        foreach (SeenRow row in stored) rows.Add(row.Key, row);
        foreach (OwnWrite write in writes)
        {
            ReadOnlyMemory<byte>? old = null;
            if (rows.Remove(write.Key, out SeenRow row)) old = row.Value;
            if (ValueAfter(write, old, refuse) is { } value) rows.Add(write.Key, new(write.Key, value, Version: 0));
        }
        return rows.Values;
    }

    /// <summary>
    /// Whether a callback may have thrown only because it read values from different moments. Its conditions are then
    /// checked without its writes. If one of them fails, the callback runs again; otherwise its exception stands.
    /// </summary>
    /// <param name="storeCode">The error code, if the exception is one of the store's.</param>
    public static bool MayComeFromMixedReads(Exception failure, string? storeCode, int conditions, bool hasRanges) =>
        failure is not OperationCanceledException && storeCode is null or "NotANumber" or "Overflow"
        && (conditions > 1 || hasRanges);

    /// <summary>The error message for a callback that has conflicted in every attempt.</summary>
    /// <param name="key">The key of the last conflict, or the start of its range.</param>
    public static string DescribeAllConflicted(int attempts, ReadOnlySpan<byte> key) =>
        $"All {attempts} attempts conflicted with other writes, the last one at the key or range "
        + $"{Quote(key.ToArray())}; none of the transaction's writes was applied. For a counter, use an increment, "
        + "which never conflicts. Otherwise let one grain write that key, or divide its value among several keys. "
        + "The callback's calls on the store itself are not part of the transaction.";

    /// <summary>The error message for a condition of the callback that has failed twice.</summary>
    /// <param name="counter">The value that an increment has found, if its bounds are the condition.</param>
    public static string DescribeFailedDemand(ReadOnlySpan<byte> key, long? counter) => (counter is null
        ? $"The callback's condition on the key or range {Quote(key.ToArray())} does not hold"
        : $"The counter {Quote(key.ToArray())} is {counter}, and the callback's increment would pass its bounds")
        + "; none of the transaction's writes was applied.";

    /// <summary>Shows a key in a message.</summary>
    public static string Quote(byte[] key) => '"' + string.Concat(key.Select(b =>
        (char)b is >= ' ' and <= '~' and not ('"' or '\\') ? $"{(char)b}" : $"\\x{b:x2}")) + '"';
}
