using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A view of <see cref="MemoryRows"/>.</summary>
internal sealed class MemoryRowView : IRowView
{
    private readonly OrderedMapSnapshot[] _families;
    private readonly OrderedMap[]? _lenders;
    private readonly RowOwners? _owners;
    private bool _isDisposed;

    /// <param name="lenders">The maps that lent these snapshots; null if the snapshots are kept for ever.</param>
    public MemoryRowView(OrderedMapSnapshot[] families, OrderedMap[]? lenders, RowOwners? owners)
    {
        (_families, _lenders, _owners) = (families, lenders, owners);
        owners?.Add();
    }

    public static IRowView Empty { get; } = new MemoryRows().View();

    public long MemoryBytes => _families.Sum(family => family.MemoryBytes);

    public long KeyValueBytes => _families.Sum(family => family.Root.Bytes);

    public long CountOf(ColumnFamily family) => _families[(int)family].Count;

    public long BytesOf(ColumnFamily family) => _families[(int)family].Root.Bytes;

    public IRowCursor Cursor(ColumnFamily family) => new MapRowCursor(_families[(int)family].Cursor());

    public IRows Fork()
    {
        Invariant.Require(_lenders is null, "cannot fork a view that is only lent");
        return new MemoryRows(Array.ConvertAll(_families, family => new OrderedMap(family)), _owners);
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, true)) return;
        foreach (OrderedMap lender in _lenders ?? []) lender.EndLoan();
        _owners?.Remove();
    }
}
