using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Finding the rows that are due.</content>
internal sealed partial class DiskRows
{
    public void FindDue(ColumnFamily family, long timeMilliseconds, int most, List<byte[]> found)
    {
        while (NextDeadlineRead(family, timeMilliseconds, most) is { } read)
        {
            _access.CountUnfetched();
            _families[(int)family].Add(read.Run(_saved!, family, MostDeadlinesRead(family)), _saved!.Clip);
        }
        _families[(int)family].FindDue(timeMilliseconds, most, found);
    }

    public bool KnowsDue(ColumnFamily family, long timeMilliseconds, int most) =>
        NextDeadlineRead(family, timeMilliseconds, most) is null;

    public Task PrepareDueAsync(ColumnFamily family, long timeMilliseconds, int most)
    {
        if (NextDeadlineRead(family, timeMilliseconds, most) is not { } read) return Task.CompletedTask;
        Task<FoundDeadlines> reading =
            ReadAsync(_saved! with { Source = _saved.Source.Share() }, MostDeadlinesRead(family));
        _families[(int)family].Expect(reading);
        return reading;

        async Task<FoundDeadlines> ReadAsync(SavedRows saved, int mostRows)
        {
            try
            {
                return await _access.Engine.RunAsync(() => read.Run(saved, family, mostRows), isUrgent: true);
            }
            finally
            {
                saved.Source.Release();
            }
        }
    }

    private DeadlineRead? NextDeadlineRead(ColumnFamily family, long timeMilliseconds, int most) =>
        _saved is null ? null : _families[(int)family].NextRead(_saved.Clip, timeMilliseconds, most);

    /// <summary>Each read passes all rows that are due, so their number of reads must be bounded too.</summary>
    private int MostDeadlinesRead(ColumnFamily family) =>
        (int)Math.Max(_access.DeadlinesPerRead, _families[(int)family].Totals.Deadlines / 64);
}
