using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>
/// Removing a range. Few rows get a tombstone each, because every range deletion slows the engine's cursors. Many rows
/// become a gap in the clip, which the next checkpoint deletes.
/// </content>
internal sealed partial class DiskRows
{
    // Invariant: once it has completed, it describes the present rows.
    private Task<RangeSurvey>? _survey;

    public long RemovedBytes { get; private set; }

    /// <summary>Reads a range on a worker, for <see cref="RemoveRange"/>.</summary>
    public Task PrepareRemovalAsync(ColumnFamily family, KeyRange range, int mostListed)
    {
        return _survey = FindWhole(family, range, mostListed) is { } whole ? Task.FromResult(whole) : ReadAsync(View());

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
                listed.Add(key.ToArray());
            }
            return rows.Count;
        }
        _families[(int)family].RemoveRange(range, survey.Totals);
        _saved = _saved is null ? null : _saved with { Clip = _saved.Clip.Without(family, range) };
        if (!_access.Faults.Has(FaultPoint.RangeReturnsAfterCheckpoint)) _nextClip = _nextClip?.Without(family, range);
        return survey.Totals.Count;
    }

    /// <summary>Describes a whole family without reading it; null if the range is less, or must be listed.</summary>
    private RangeSurvey? FindWhole(ColumnFamily family, KeyRange range, int mostListed) =>
        range.Start.IsEmpty && range.End.IsEmpty && CountOf(family) > mostListed
            ? RangeSurvey.Of(family, range, _families[(int)family].Totals)
            : null;

    private RangeSurvey TakeSurvey(ColumnFamily family, KeyRange range, int mostListed)
    {
        (Task<RangeSurvey>? prepared, _survey) = (_survey, null);
        if (prepared is { IsCompletedSuccessfully: true } && prepared.Result.IsOf(family, range)) return prepared.Result;
        if (FindWhole(family, range, mostListed) is { } whole) return whole;
        _access.CountUnfetched();
        using IRowView view = View();
        return RangeSurvey.Read(view, family, range, mostListed);
    }

    /// <inheritdoc cref="RangeSurvey.NoteChange"/>
    private void NoteChange(ColumnFamily family, ReadOnlySpan<byte> key, RowTotals old, RowTotals row)
    {
        _changes++;
        if (_survey is { IsCompletedSuccessfully: true }) _survey.Result.NoteChange(family, key, old, row);
        else _survey = null;
    }
}
