using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>
/// Removing a range. Few rows get a tombstone each, because every range deletion slows the engine's cursors. Many rows
/// become a gap in the clip, which the next checkpoint deletes.
/// </content>
internal sealed partial class DiskRows
{
    // Invariant: once it has completed, it describes the present rows.
    private Task<RangeSurvey>? _survey;
    private RangeCounts? _counts;

    public long RemovedBytes { get; private set; }

    public RangeCounts Counts => _counts ??= new RangeCounts(_access.Faults);

    /// <summary>Finds or adds the count for a later <see cref="RemoveRange"/>; null if it needs or gets none.</summary>
    public RangeCount? CountAhead(ColumnFamily family, KeyRange range, int mostListed) =>
        CountOf(family) <= mostListed || FindLarge(family, range, mostListed) is not null
            ? null
            : Counts.Find(family, range) ?? Counts.Add(family, range);

    /// <summary>Reads a range on a worker, for <see cref="RemoveRange"/>.</summary>
    public Task PrepareRemovalAsync(ColumnFamily family, KeyRange range, int mostListed)
    {
        return _survey = FindLarge(family, range, mostListed) is { } large ? Task.FromResult(large) : ReadAsync(View());

        async Task<RangeSurvey> ReadAsync(IRowView view)
        {
            using (view) return await RunAsync(() => RangeSurvey.Read(view, family, range, mostListed));
        }
    }

    public long RemoveRange(ColumnFamily family, KeyRange range, int mostListed, List<byte[]> listed)
    {
        RangeSurvey survey = TakeSurvey(family, range, mostListed);
        _changes++;
        RemovedBytes += survey.Totals.Bytes;
        if (survey.Rows is { } rows && rows.Count <= mostListed)
        {
            foreach ((ReadOnlyMemory<byte> key, RowTotals row) in rows)
            {
                _families[(int)family].Remove(key.Span, row, mayBeSaved: _saved is not null);
                _counts?.NoteChange(family, key.Span, default(RowTotals) - row);
                listed.Add(key.ToArray());
            }
            return rows.Count;
        }
        _families[(int)family].RemoveRange(range, survey.Totals);
        _counts?.NoteRemoval(family, range, survey.Totals);
        _saved = _saved is null ? null : _saved with { Clip = _saved.Clip.Without(family, range) };
        if (!_access.Faults.Has(FaultPoint.RangeReturnsAfterCheckpoint)) _nextClip = _nextClip?.Without(family, range);
        return survey.Totals.Count;
    }

    /// <summary>Describes a range without reading it; null if its totals are unknown, or it must be listed.</summary>
    private RangeSurvey? FindLarge(ColumnFamily family, KeyRange range, int mostListed)
    {
        RowTotals? known = range.Start.IsEmpty && range.End.IsEmpty
            ? _families[(int)family].Totals
            : _counts?.Find(family, range)?.Totals?[(int)family];
        return known is { } totals && totals.Count > mostListed ? RangeSurvey.Of(family, range, totals) : null;
    }

    private RowTotals[]? FindCountedFrom(ReadOnlySpan<byte> key) =>
        _counts?.Find(family: null, new KeyRange(key.ToArray(), default))?.Totals;

    private RangeSurvey TakeSurvey(ColumnFamily family, KeyRange range, int mostListed)
    {
        (Task<RangeSurvey>? prepared, _survey) = (_survey, null);
        if (prepared is { IsCompletedSuccessfully: true } && prepared.Result.IsOf(family, range)) return prepared.Result;
        if (FindLarge(family, range, mostListed) is { } large) return large;
        _access.CountUnfetched();
        using IRowView view = View();
        return RangeSurvey.Read(view, family, range, mostListed);
    }

    /// <inheritdoc cref="RangeSurvey.NoteChange"/>
    private void NoteChange(ColumnFamily family, ReadOnlySpan<byte> key, RowTotals old, RowTotals row)
    {
        _changes++;
        _counts?.NoteChange(family, key, row - old);
        if (_survey is { IsCompletedSuccessfully: true }) _survey.Result.NoteChange(family, key, old, row);
        else _survey = null;
    }
}
