namespace Orleans.Raft.Node;

/// <summary>A cursor over saved rows that jumps over their gaps, without reading the rows in them.</summary>
/// <param name="rows">Belongs to this cursor.</param>
internal sealed class GapCursor(IRowCursor rows, KeyGaps gaps) : IRowCursor
{
    public ReadOnlyMemory<byte> Key => rows.Key;

    public ReadOnlyMemory<byte> Value => rows.Value;

    public int ValueBytes => rows.ValueBytes;

    public RowHeader Header => rows.Header;

    public bool SeekAtOrAfter(ReadOnlySpan<byte> key) => SkipForwards(rows.SeekAtOrAfter(key));

    public bool SeekBefore(ReadOnlySpan<byte> key) => SkipBackwards(rows.SeekBefore(key));

    public bool MoveNext() => SkipForwards(rows.MoveNext());

    public bool MovePrevious() => SkipBackwards(rows.MovePrevious());

    public void Dispose() => rows.Dispose();

    private bool SkipForwards(bool found)
    {
        while (found && gaps.Find(rows.Key.Span) is { } gap)
            found = !gap.End.IsEmpty && rows.SeekAtOrAfter(gap.End.Span);
        return found;
    }

    private bool SkipBackwards(bool found)
    {
        while (found && gaps.Find(rows.Key.Span) is { } gap)
            found = !gap.Start.IsEmpty && rows.SeekBefore(gap.Start.Span);
        return found;
    }
}
