using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// What a range of rows on disk holds. A worker reads this before the range is removed, so that the replica's turn need
/// not. It is kept up to date while the earlier commands of the same entry are applied.
/// </summary>
internal sealed class RangeSurvey(ColumnFamily family, KeyRange range, int mostListed = 0)
{
    public RowTotals Totals { get; private set; }

    /// <summary>The totals of each row; null if there were too many.</summary>
    public Dictionary<ReadOnlyMemory<byte>, RowTotals>? Rows { get; private set; }

    /// <summary>Describes a range whose totals are known, without its rows.</summary>
    public static RangeSurvey Of(ColumnFamily family, KeyRange range, RowTotals totals) =>
        new(family, range) { Totals = totals };

    public static RangeSurvey Read(IRowView view, ColumnFamily family, KeyRange range, int mostListed)
    {
        var survey = new RangeSurvey(family, range, mostListed) { Rows = new(BytesComparer.Instance) };
        using IRowCursor cursor = view.Cursor(family);
        bool found = cursor.SeekAtOrAfter(range.Start.Span);
        for (; found && range.Contains(cursor.Key.Span); found = cursor.MoveNext())
        {
            var row = RowTotals.OfRow(cursor.Key.Length + cursor.ValueBytes, cursor.Header);
            survey.Totals += row;
            if (survey.Totals.Count > mostListed) survey.Rows = null;
            survey.Rows?.Add(cursor.Key.ToArray(), row);
        }
        return survey;
    }

    public bool IsOf(ColumnFamily otherFamily, KeyRange other) => otherFamily == family
        && other.Start.Span.SequenceEqual(range.Start.Span) && other.End.Span.SequenceEqual(range.End.Span);

    /// <param name="old">The totals of the row before the change; zero if it was missing.</param>
    /// <param name="row">Its totals after the change; zero if it was removed.</param>
    public void NoteChange(ColumnFamily changed, ReadOnlySpan<byte> key, RowTotals old, RowTotals row)
    {
        if (changed != family || !range.Contains(key)) return;
        Totals += row - old;
        if (row.Count == 0) Rows?.Remove(key.ToArray());
        else Rows?[key.ToArray()] = row;
        // The removal may have been refused, so the list must not grow for ever.
        if (Rows?.Count > 2 * Math.Max(mostListed, 1000)) Rows = null;
    }
}
