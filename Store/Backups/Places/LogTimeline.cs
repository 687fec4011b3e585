namespace Orleans.Raft.Backups;

/// <summary>Finds the last cut of a log up to a time, by reading the heads of a few files.</summary>
internal sealed class LogTimeline(SegmentLog log, CancellationToken token)
{
    /// <summary>One file for each position, from the first full backup on.</summary>
    private readonly LogFile[] _files = log.Index.All(LogFileKind.Full) is [var first, ..]
        ? [.. log.Index.All().Where(file => file.To >= first.To).DistinctBy(file => file.To)]
        : [];

    private readonly Dictionary<long, (int? Era, DateTimeOffset Moment)> _dates = [];

    /// <summary>Null while the log has no full backup.</summary>
    public LogFile? First => _files.FirstOrDefault();

    /// <inheritdoc cref="First"/>
    public LogFile? Last => _files.LastOrDefault();

    public async Task<DateTimeOffset> DateOfAsync(LogFile file) => (await ReadAsync(file)).Moment;

    /// <summary>The file of the last cut up to a time; null if the log begins later.</summary>
    /// <param name="now">By the clock of the process that restores.</param>
    /// <exception cref="BackupException">A wrong clock has left that open.</exception>
    public async Task<LogFile?> FindAsync(DateTimeOffset time, DateTimeOffset now)
    {
        if (_files is []) return null;
        int lastEra = (await ReadAsync(_files[^1])).Era ?? 0;
        (LogFile? found, LogFile? later) = (null, null);
        for (int era = Math.Min((await ReadAsync(_files[0])).Era ?? 0, lastEra); era <= lastEra; era++)
        {
            int count = await CountUpToAsync(era, time);
            if (count > 0 && ((await ReadAsync(_files[count - 1])).Era ?? era) == era)
            {
                found = later is null ? _files[count - 1] : throw new BackupException("BadArgument",
                    $"a clock was wrong, so it is unknown whether '{Describe(_files[count - 1])}' was taken before "
                    + $"{time.UtcDateTime:s}Z; leave out the time to restore the latest moment, or name one file instead"
                    + (found is null ? "" : $", such as '{Describe(found)}'"));
            }
            // A date in the future does not show that the time had come.
            if (count < _files.Length && await ReadAsync(_files[count]) is var next && next.Era == era
                && next.Moment < now + BackupTimeline.Tolerance)
                later = _files[count];
        }
        return found;
    }

    private string Describe(LogFile file) => log.Place.Describe(file.File.Name);

    /// <summary>How many files are of earlier eras, or of this one and not later than a time.</summary>
    private async Task<int> CountUpToAsync(int era, DateTimeOffset time)
    {
        (int low, int high) = (0, _files.Length);
        while (low < high)
        {
            int middle = (low + high) / 2;
            (int? own, DateTimeOffset moment) = await ReadAsync(_files[middle]);
            if (own < era || ((own ?? era) == era && moment <= time)) low = middle + 1;
            else high = middle;
        }
        return low;
    }

    /// <summary>A file that cannot be read, as with another key, has no era. It counts with the time of its writing.</summary>
    private async Task<(int? Era, DateTimeOffset Moment)> ReadAsync(LogFile file)
    {
        if (_dates.TryGetValue(file.To, out (int?, DateTimeOffset) known)) return known;
        try
        {
            BackupHead head = (await log.OpenAsync(file, token)).Head;
            return _dates[file.To] = (head.Log!.Era, head.Moment);
        }
        catch (Exception failure) when (failure is BackupException or UnauthorizedAccessException && file.File.Written is { } written)
        {
            // If the restore needs this file, it reports the failure.
            return _dates[file.To] = (null, written);
        }
    }
}
