namespace Orleans.Raft.KeyValue;

/// <summary>A condition that a transaction places on one key.</summary>
/// <param name="Version">
/// The version that the key must have, or 0 if it must be missing. If null, the value is compared instead.
/// </param>
/// <param name="Value">The value that the key must have, if <paramref name="Version"/> is null.</param>
public readonly record struct TransactionCondition(
    ReadOnlyMemory<byte> Key, long? Version, ReadOnlyMemory<byte> Value = default,
    ColumnFamily Family = ColumnFamily.Default);
