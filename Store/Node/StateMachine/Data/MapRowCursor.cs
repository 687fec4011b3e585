namespace Orleans.Raft.Node;

/// <summary>A cursor over rows in memory.</summary>
internal sealed class MapRowCursor(OrderedMapCursor cursor) : IRowCursor
{
    public ReadOnlyMemory<byte> Key => cursor.Key;

    public ReadOnlyMemory<byte> Value => cursor.Value;

    public int ValueBytes => cursor.Value.Length;

    public RowHeader Header => cursor.Header;

    public bool SeekAtOrAfter(ReadOnlySpan<byte> key) => cursor.SeekAtOrAfter(key);

    public bool SeekBefore(ReadOnlySpan<byte> key) => key.IsEmpty ? cursor.SeekLast() : cursor.SeekBefore(key);

    public bool MoveNext() => cursor.MoveNext();

    public bool MovePrevious() => cursor.MovePrevious();

    public void Dispose()
    {
    }
}
