using Orleans.Raft.Core;

namespace Orleans.Raft.Backups;

/// <summary>
/// Works out which moments of a log can be restored. If that span shrinks by more than the settings allow, moments are lost, whatever
/// the cause. Calls must not overlap.
/// </summary>
internal sealed class SpanWatch(SegmentLog log, LogSettings settings)
{
    private Dictionary<long, Cut> _cuts = [];

    /// <param name="before">The last result, which may be another silo's.</param>
    /// <param name="now">The last cut that was read back.</param>
    /// <returns>The new status, and what was lost since the last one.</returns>
    public async Task<(LogStatus Status, string? Finding)> DescribeAsync(LogStatus before, LogStamp? now, CancellationToken token)
    {
        // Files come and go meanwhile.
        LogIndex index = log.Index.Copy();
        List<long> restorable = index.FindRestorable();
        int dense = restorable.Count - 1;
        while (dense > 0 && restorable[dense - 1] == restorable[dense] - 1) dense--;
        (Dictionary<long, Cut> known, _cuts) = (_cuts, []);
        (Cut? first, Cut? everyCut) = (await CutAtAsync(0), await CutAtAsync(dense));
        LogFile[] files = index.All();
        var status = new LogStatus { First = first?.Moment, EveryCutFrom = everyCut?.Moment, Files = files.Length, Bytes = files.Sum(file => file.File.Length) };
        if (!index.IsWhole)
        {
            return before is { First: null, Break: null } ? (status, null)
                : (status with { Break = new LogBreak((await CutAtAsync(restorable.Count - 1))?.Moment) },
                    before.Break is not null ? null
                    : restorable is [] ? $"'{log}' has lost its full backup, so no moment before the next one can be restored"
                    : $"'{log}' has lost a file, so the moments from that file to the next full backup cannot be restored");
        }
        LogFile[] full = [.. files.Where(file => file.Kind == LogFileKind.Full && index.IsUsable(file))];
        var reach = new LogReach(restorable[0], restorable[dense], full[^1].To, full[^1].File.Length, full.Skip(1).Count(FollowsHole));
        // The index notices a change only within this silo's turn.
        if (reach.LastFull == before.Reach?.LastFull && reach.LastFullBytes != before.Reach.LastFullBytes) log.Index.Suspect(full[^1]);
        string? loss = before.Reach is { } earlier && !settings.Faults.Has(FaultPoint.LostMomentsNotReported)
            && ((reach.Holes > earlier.Holes && reach.First >= earlier.First) || (reach.First > earlier.First && IsWithin(first!, settings.Keep))
                || (reach.EveryCutFrom > earlier.EveryCutFrom && IsWithin(everyCut!, settings.KeepAll)))
            ? $"'{log}' has lost a file, so some moments before {everyCut!.Moment?.UtcDateTime:s}Z cannot be restored"
            : null;
        // A new full backup ends an earlier loss, and also this one if it was taken because of it.
        string? open = !(reach.LastFull > before.Reach?.LastFull) ? loss ?? before.Loss : FollowsHole(full[^1]) ? null : loss;
        return (status with { Reach = reach, Loss = open }, loss);

        bool FollowsHole(LogFile backup) =>
            !index.EndingAt(backup.To).Any(file => file.Kind != LogFileKind.Full && restorable.BinarySearch(file.From) >= 0);

        bool IsWithin(Cut cut, TimeSpan age) => now?.AgeMilliseconds - cut.AgeMilliseconds < age.TotalMilliseconds;

        async Task<Cut?> CutAtAsync(int number) => restorable is [] ? null : _cuts[restorable[number]] =
            known.GetValueOrDefault(restorable[number]) ?? await ReadAsync(index.EndingAt(restorable[number])[^1], token);
    }

    private async Task<Cut> ReadAsync(LogFile file, CancellationToken token)
    {
        try
        {
            BackupHead head = (await log.OpenAsync(file, token)).Head;
            return new Cut(head.Moment, head.Log!.AgeMilliseconds);
        }
        catch (Exception failure) when (failure is BackupException or UnauthorizedAccessException)
        {
            if (failure is not BackupException { Code: "BadKey" }) log.Index.Suspect(file);
            return new Cut(file.File.Written, null);
        }
    }

    private sealed record Cut(DateTimeOffset? Moment, long? AgeMilliseconds);
}
