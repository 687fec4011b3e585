namespace Orleans.Raft.KeyValue;

/// <summary>Names a row.</summary>
internal readonly record struct ChangedKey(ReadOnlyMemory<byte> Key, ColumnFamily Family)
{
    /// <summary>The order of a backup: by key, and then by family.</summary>
    public static readonly Comparer<ChangedKey> Order = Comparer<ChangedKey>.Create(static (one, other) =>
        one.Key.Span.SequenceCompareTo(other.Key.Span) is var order and not 0
            ? order
            : (int)one.Family - (int)other.Family);
}
