namespace Orleans.Raft.Node;

/// <summary>
/// A place among the rows of one column family. A new cursor points to no row, so seek first. After a move returns
/// false, it again points to no row. Not for use from two threads at once.
/// </summary>
internal interface IRowCursor : IDisposable
{
    /// <summary>The current key, valid until the next move.</summary>
    ReadOnlyMemory<byte> Key { get; }

    /// <summary>The current value, valid until the next move.</summary>
    ReadOnlyMemory<byte> Value { get; }

    /// <summary>The length of <see cref="Value"/>, for which a large value need not be read.</summary>
    int ValueBytes { get; }

    RowHeader Header { get; }

    /// <summary>Goes to the first key that is not below the given one.</summary>
    bool SeekAtOrAfter(ReadOnlySpan<byte> key);

    /// <summary>Goes to the row with a key; false if there is none. Only a seek may follow.</summary>
    bool Find(ReadOnlySpan<byte> key) => SeekAtOrAfter(key) && Key.Span.SequenceEqual(key);

    /// <summary>Goes to the last key below the given one, or to the last of all if that is empty.</summary>
    bool SeekBefore(ReadOnlySpan<byte> key);

    /// <summary>Goes on after <see cref="SeekAtOrAfter"/>.</summary>
    bool MoveNext();

    /// <summary>Goes on after <see cref="SeekBefore"/>.</summary>
    bool MovePrevious();
}
