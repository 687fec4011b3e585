using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// <see cref="IRows"/> at one moment. Any thread may read a view. It has one owner, who disposes it when nothing reads
/// it any more, because an engine keeps old rows for as long as a view can see them. A second disposal does nothing.
/// </summary>
internal interface IRowView : IDisposable
{
    /// <summary>The estimated heap use, most of which is shared with the rows that the view was made from.</summary>
    long MemoryBytes { get; }

    /// <summary>The bytes of all keys and values.</summary>
    long KeyValueBytes { get; }

    long CountOf(ColumnFamily family);

    /// <summary>A family's part of <see cref="KeyValueBytes"/>.</summary>
    long BytesOf(ColumnFamily family);

    /// <summary>Opens a cursor, which must be disposed before the view.</summary>
    IRowCursor Cursor(ColumnFamily family);

    /// <summary>Makes private rows that begin as this view. They stay valid after the view is disposed.</summary>
    IRows Fork();
}
