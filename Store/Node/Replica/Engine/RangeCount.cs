using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The totals of a range whose rows keep changing: those at the start, plus the changes since.</summary>
/// <param name="family">Null for all families.</param>
/// <param name="id">The number by which log entries name this count; 0 if none do.</param>
internal sealed class RangeCount(ColumnFamily? family, KeyRange range, ulong id)
{
    // Invariant: for each family, the range's present totals minus those at the start.
    private readonly RowTotals[] _changes = new RowTotals[IRows.Families];
    private RowTotals[]? _told;

    public ulong Id => id;

    public KeyRange Range => range;

    /// <summary>How many rows of the group have changed since the start.</summary>
    public int Age { get; set; }

    /// <summary>A worker's search for the totals at the start; null if this replica has not begun one.</summary>
    public Task<RowTotals[]>? Reading { get; private set; }

    public bool IsKnown => AtStart is not null;

    /// <summary>The present totals of each family; null while they are unknown.</summary>
    public RowTotals[]? Totals => AtStart is { } start ? [.. start.Zip(_changes, (one, other) => one + other)] : null;

    private RowTotals[]? AtStart => _told ?? (Reading is { IsCompletedSuccessfully: true } read ? read.Result : null);

    public bool Covers(ColumnFamily other) => family is null || family == other;

    public bool IsOf(ColumnFamily? otherFamily, KeyRange other) => otherFamily == family
        && other.Start.Span.SequenceEqual(range.Start.Span) && other.End.Span.SequenceEqual(range.End.Span);

    public void Add(ColumnFamily changed, RowTotals change) => _changes[(int)changed] += change;

    /// <summary>Takes the totals at the start from a replica that began the same count at the same log entry.</summary>
    public void Tell(RowTotals[] atStart) => _told = atStart;

    /// <summary>Has a worker read the range, unless one was asked before. Returns the totals at the start.</summary>
    public Task<RowTotals[]> ReadAsync(DiskRows rows)
    {
        return Reading ??= ReadViewAsync(rows.View(), [.. _changes]);

        async Task<RowTotals[]> ReadViewAsync(IRowView view, RowTotals[] changesInView)
        {
            using (view)
            {
                RowTotals[] inView = await rows.RunAsync(() => RowTotals.Of(view, family, range));
                return [.. inView.Zip(changesInView, (totals, changes) => totals - changes)];
            }
        }
    }
}
