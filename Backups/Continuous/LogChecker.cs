using Orleans.Raft.Core;

namespace Orleans.Raft.Backups;

/// <summary>
/// Reads each new segment back, and lists the log again from time to time. So a hole is found when it appears, and the
/// shipper covers it with a full backup. Calls must not overlap.
/// </summary>
internal sealed class LogChecker(SegmentLog log, LogSettings settings, TimeProvider time)
{
    private long _listedAt = time.GetTimestamp();
    private long? _checkedUpTo;
    private BackupHead? _lastChecked;
    private long _knownHole = -1;

    /// <summary>The last cut that was read back; null if there is none.</summary>
    public LogStamp? Checked => _lastChecked?.Log;

    /// <param name="lists">Whether the log is listed even if that is not due.</param>
    /// <returns>What was found to be missing or damaged since the last call; null if nothing.</returns>
    public async Task<string?> CheckAsync(bool lists, CancellationToken token)
    {
        string? finding = null;
        if ((lists || time.GetElapsedTime(_listedAt) >= log.ListingPause) && !settings.Faults.Has(FaultPoint.HoleNotNoticed))
        {
            _listedAt = time.GetTimestamp();
            await log.ListAsync(token);
            // This also notices a new key.
            if (log.Index.FindWay(log.Index.Tip) is [var full, ..]) finding = await FindDamageAsync(full, isWhole: false, token);
        }
        // The silo that shipped before may not have read its last segments back, unless it has merged them.
        _checkedUpTo ??= Math.Max(log.Index.Tip - settings.Merged.Minute, 0) - 1;
        for (long tip = log.Index.Tip; _checkedUpTo < tip; _checkedUpTo++)
        {
            if (log.Index.EndingAt(_checkedUpTo.Value + 1) is [{ Kind: LogFileKind.Second } segment, ..])
                finding = await FindDamageAsync(segment, isWhole: true, token) ?? finding;
        }
        return FindHole() is { } hole ? finding ?? hole : finding;
    }

    /// <summary>Adds to a status what can be restored.</summary>
    public async Task<LogStatus> DescribeAsync(LogStatus status, CancellationToken token)
    {
        List<long> restorable = log.Index.FindRestorable();
        int dense = Math.Max(0, restorable.Count - 1);
        while (dense > 0 && restorable[dense - 1] == restorable[dense] - 1) dense--;
        LogFile[] files = log.Index.All();
        var timeline = new LogTimeline(log, token);
        return status with
        {
            First = await DateOfAsync(0),
            EveryCutFrom = await DateOfAsync(dense),
            Files = files.Length,
            Bytes = files.Sum(file => file.File.Length),
        };

        async Task<DateTimeOffset?> DateOfAsync(int number) => number < restorable.Count && log.Index.EndingAt(restorable[number]) is [var file, ..]
            ? await timeline.DateOfAsync(file)
            : null;
    }

    /// <summary>Describes the latest cut after the first full backup that has lost a file which it needs, once.</summary>
    private string? FindHole()
    {
        LogFile[] segments = log.Index.All(LogFileKind.Second);
        if (log.Index.FindRestorable() is not [var first, ..] restorable || segments is []) return null;
        HashSet<long> reached = [.. restorable];
        // Segments that are being removed build on nothing, but their hour is there.
        long start = Math.Max(Math.Max(first, _knownHole), restorable.Find(position => position >= segments[0].To));
        long hole = segments[^1].To;
        while (hole > start && reached.Contains(hole)) hole--;
        if (hole <= start) return null;
        bool isNew = reached.Contains(_knownHole + 1) || _knownHole < 0;
        _knownHole = hole;
        return isNew ? $"'{log}' has lost a file that its position {hole} needs" : null;
    }

    /// <param name="isWhole">Whether all of the file is read, or only its head.</param>
    private async Task<string?> FindDamageAsync(LogFile file, bool isWhole, CancellationToken token)
    {
        try
        {
            BackupFile opened = await log.OpenAsync(file, token);
            if (!isWhole) return null;
            await opened.VerifyAsync(token);
            BackupHead? before = _lastChecked;
            _lastChecked = opened.Head;
            if (opened.Head.Since == Guid.Empty) log.Index.Exclude(file);
            else if (before?.Log!.Position == file.From && opened.Head.Since != before.Id)
                throw new BackupException("BadBackup", $"'{opened.Path}' does not build on the segment before it");
            return null;
        }
        catch (BackupException damage)
        {
            log.Index.Exclude(file);
            return damage.Message;
        }
        catch (IOException)
        {
            // The file may have gone or changed. The next call lists the log first.
            _listedAt = time.GetTimestamp() - (long)(log.ListingPause.TotalSeconds * time.TimestampFrequency) - 1;
            throw;
        }
    }
}
