using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The exact totals of one column family. An engine's own estimates would make replicas differ.</summary>
/// <param name="Bytes">The bytes of all keys and values.</param>
/// <param name="Deadlines">How many rows have a deadline.</param>
internal readonly record struct RowTotals(long Count, long Bytes, long Deadlines)
{
    public static RowTotals operator +(RowTotals one, RowTotals other) =>
        new(one.Count + other.Count, one.Bytes + other.Bytes, one.Deadlines + other.Deadlines);

    public static RowTotals operator -(RowTotals one, RowTotals other) =>
        new(one.Count - other.Count, one.Bytes - other.Bytes, one.Deadlines - other.Deadlines);

    public static RowTotals OfRow(int bytes, RowHeader header) =>
        new(1, bytes, header.DeadlineMilliseconds == 0 ? 0 : 1);

    /// <summary>Reads a view's rows from a key on, and returns the totals of each family.</summary>
    public static RowTotals[] From(IRowView view, ReadOnlySpan<byte> key) =>
        Of(view, family: null, new KeyRange(key.ToArray(), default));

    /// <summary>Reads a range of a view, and returns the totals of each family.</summary>
    /// <param name="family">The only family to read; null for all.</param>
    public static RowTotals[] Of(IRowView view, ColumnFamily? family, KeyRange range)
    {
        var totals = new RowTotals[IRows.Families];
        for (int i = 0; i < totals.Length; i++)
        {
            if (family is not null && family != (ColumnFamily)i) continue;
            using IRowCursor cursor = view.Cursor((ColumnFamily)i);
            bool found = cursor.SeekAtOrAfter(range.Start.Span);
            for (; found && range.Contains(cursor.Key.Span); found = cursor.MoveNext())
                totals[i] += OfRow(cursor.Key.Length + cursor.ValueBytes, cursor.Header);
        }
        return totals;
    }
}
