using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The rows of one group's state, in all column families. Not thread-safe. The one owner disposes them; their totals
/// stay readable afterwards.
/// </summary>
/// <remarks>
/// Invariant: the same calls give the same rows and totals in every implementation, because replicas with different
/// engines apply the same log. Only members that say so are estimates.
/// </remarks>
internal interface IRows : IDisposable
{
    /// <summary>The number of column families.</summary>
    const int Families = ColumnFamilies.Count;

    long Count { get; }

    /// <summary>The bytes of all keys and values.</summary>
    long KeyValueBytes { get; }

    /// <summary>The estimated heap use.</summary>
    long MemoryBytes { get; }

    /// <summary>Null if all rows are in memory.</summary>
    IRowsOnDisk? OnDisk { get; }

    long CountOf(ColumnFamily family);

    /// <summary>Counts the rows that have a deadline.</summary>
    long CountDeadlines();

    /// <summary>A lower bound for a family's deadlines; <see cref="long.MaxValue"/> only if it has none.</summary>
    long EarliestDeadline(ColumnFamily family);

    /// <summary>Adds the first keys, in key order, whose deadline is at or before a time.</summary>
    /// <param name="found">Receives arrays that must not be changed, until it holds <paramref name="most"/>.</param>
    void FindDue(ColumnFamily family, long timeMilliseconds, int most, List<byte[]> found);

    /// <param name="value">Valid until this thread uses any rows again; empty if the row is missing.</param>
    bool TryGet(ColumnFamily family, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value, out RowHeader header);

    /// <summary>Finds a row without reading a large value; null if the row is missing.</summary>
    RowSummary? FindSummary(ColumnFamily family, ReadOnlySpan<byte> key);

    /// <summary>Sets a row. The key and the value are copied.</summary>
    void Set(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header);

    /// <summary>Like <see cref="Set"/>, for a key that is known to be missing.</summary>
    void Add(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header);

    /// <summary>Removes a row; false if it was missing.</summary>
    bool Remove(ColumnFamily family, ReadOnlySpan<byte> key);

    /// <summary>Removes the rows of a range, in a time that hardly depends on their number, and counts them.</summary>
    /// <param name="range">Its start is below its end. Its bytes must never change.</param>
    /// <param name="listed">
    /// Receives either all their keys, in any order, or none. It gets them if the range had at most
    /// <paramref name="mostListed"/> rows, both now and when it was fetched.
    /// </param>
    long RemoveRange(ColumnFamily family, KeyRange range, int mostListed, List<byte[]> listed);

    /// <summary>Opens a cursor, which must be disposed before the next write.</summary>
    IRowCursor Cursor(ColumnFamily family);

    /// <summary>
    /// A key that divides the rows into two parts of about equal size; null if every key would leave one part empty.
    /// Implementations may choose different keys.
    /// </summary>
    byte[]? MiddleKey();

    /// <summary>Removes the rows from a key on, and returns them.</summary>
    IRowView CutFrom(ReadOnlySpan<byte> key);

    /// <summary>
    /// Takes over other rows, whose keys are all above these or all below. They must not be used afterwards.
    /// </summary>
    /// <param name="other">Rows of which no view was made.</param>
    /// <param name="shiftMilliseconds">Is added to the other rows' deadlines.</param>
    void Join(MemoryRows other, bool isAbove, long shiftMilliseconds);

    /// <summary>Opens a view of the present rows.</summary>
    IRowView View();

    /// <summary>
    /// Like <see cref="View"/>, but later writes may be cheaper. The view cannot be forked, and must not be disposed
    /// while these rows are in use on another thread.
    /// </summary>
    IRowView Lend();
}
