using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>Merges the files of a log into larger ones, and removes those that are outdated. It never reads the store.</summary>
internal sealed class LogMerger(SegmentLog log, LogSettings settings, TimeProvider time)
{
    /// <summary>A restore keeps a few blocks of each file of its chain in memory.</summary>
    private const int MaxHours = 100;

    /// <summary>For how much of the log's time a verification counts. A locked bucket refuses the same removal in every round.</summary>
    private static readonly TimeSpan VerifiedFor = TimeSpan.FromDays(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _ages = [], _verifiedAt = [];

    // Spans with a file that is damaged or has an earlier key. They must not hold up the later ones.
    private readonly HashSet<(long From, long To)> _unreadable = [];

    /// <summary>The head of a merged file or a full backup whose last cut has the given one.</summary>
    public static BackupHead Merged(BackupHead last, Guid? since = null, IReadOnlyList<BackupSection>? sections = null) =>
        last with { Since = since, Sections = sections, Log = last.Log! with { Marks = null } };

    /// <summary>Merges the minutes and hours that end up to a position, and removes the smaller files of old hours.</summary>
    public async Task MergeChangesAsync(LogStamp upTo, CancellationToken token)
    {
        LogFile[] hours = [.. log.Index.All(LogFileKind.Hour).Where(log.Index.IsUsable)];
        foreach ((long from, long to) in SpansOf(settings.Merged.Minute, upTo.Position))
        {
            bool isInHour = Array.Exists(hours, hour => hour.From <= from && to <= hour.To);
            if (!isInHour) await MergeAsync(LogFileKind.Minute, from, to, token);
        }
        foreach ((long from, long to) in SpansOf(settings.Merged.Hour, upTo.Position))
            await MergeAsync(LogFileKind.Hour, from, to, token);

        // The segment at the tip holds the marks, and so stays.
        LogFile[] small = [.. log.Index.All().Where(file => file.Kind < LogFileKind.Hour && file.To < upTo.Position)];
        foreach (LogFile hour in hours)
        {
            if (!await IsOlderAsync(hour, settings.KeepAll, upTo, token)) continue;
            LogFile[] covered = Array.FindAll(small, file => hour.From <= file.From && file.To <= hour.To);
            await RemoveAsync(covered, replacement: hour, upTo, token);
        }
    }

    /// <summary>Merges a new full backup if that is due, and removes what only outdated moments need.</summary>
    public async Task MergeFullAsync(LogStamp upTo, CancellationToken token)
    {
        LogFile[] full = [.. log.Index.All(LogFileKind.Full).Where(log.Index.IsUsable)];
        if (full is not [.., var newest]) return;
        if (await FindDueFullAsync(newest, upTo, token) is { } due) await WriteFullAsync(due, token);

        // The newest full backup that is older than Keep is the base of the oldest moment that must stay.
        foreach (LogFile first in full.Reverse())
        {
            if (!await IsOlderAsync(first, settings.Keep, upTo, token)) continue;
            await RemoveAsync([.. log.Index.All().Where(IsReplaced)], replacement: first, upTo, token);
            await RemoveEarlierBackupsAsync(first, upTo, token);
            return;

            bool IsReplaced(LogFile file) =>
                file.File.Name != first.File.Name && file.To <= first.To && file.To < upTo.Position;
        }
    }

    /// <summary>The position at which the log needs a new full backup; null if it needs none.</summary>
    private async Task<long?> FindDueFullAsync(LogFile newest, LogStamp upTo, CancellationToken token)
    {
        if (log.Index.All(LogFileKind.Hour) is [.., var hour] && log.Index.FindWay(hour.To, newest.To) is { } changes)
        {
            long changedBytes = changes.Sum(file => file.File.Length);
            bool outweighFull = changedBytes > Math.Max(newest.File.Length, settings.LeastChangeBytes);
            if (changes.Count > MaxHours || outweighFull) return hour.To;
        }

        // Deleted rows must not stay in the destination for much longer than Keep.
        bool hasChanges = upTo.Position > newest.To;
        bool isOutdated = hasChanges && await IsOlderAsync(newest, settings.Keep / 2, upTo, token);
        return isOutdated ? upTo.Position : null;
    }

    private async Task WriteFullAsync(long position, CancellationToken token)
    {
        if (!IsOpen(LogFileKind.Full, position, position) || log.Index.FindWay(position) is not { } chain) return;
        await MergeAsync(chain, (position, position), Write, token);

        Task Write(List<BackupFile> files) => log.AddVerifiedAsync(
            LogFileKind.Full, position, Merged(files[^1].Head), files[^1].ReadAsync(token), Pace(token), token);
    }

    private Func<long, ValueTask> Pace(CancellationToken token)
    {
        var pace = new WorkPace(time, token);
        return _ => pace.RestIfDueAsync();
    }

    /// <summary>A span also ends at each full backup, so that a way can begin there.</summary>
    private IEnumerable<(long From, long To)> SpansOf(int length, long upTo)
    {
        long[] full = [.. log.Index.All(LogFileKind.Full).Select(file => file.To)];
        for (int i = 0; i < full.Length; i++)
        {
            long end = i + 1 < full.Length ? full[i + 1] : long.MaxValue;
            long from = full[i];
            while (from < end)
            {
                long nextMultiple = ((from / length) + 1) * length;
                long to = Math.Min(nextMultiple, end);
                if (to > upTo) break;
                yield return (from, to);
                from = to;
            }
        }
    }

    /// <summary>Whether a file still has to be merged.</summary>
    private bool IsOpen(LogFileKind kind, long from, long to)
    {
        bool isMerged = log.Index.FilesAt(to)
            .Where(file => file.Kind == kind && file.From == from)
            .Any(file => file.File.IsArchived || log.Index.IsUsable(file));
        if (isMerged) return false;
        lock (_lock) return !_unreadable.Contains((from, to));
    }

    private async Task MergeAsync(LogFileKind kind, long from, long to, CancellationToken token)
    {
        if (!IsOpen(kind, from, to) || log.Index.FindWay(to, from) is not { } way) return;
        await MergeAsync(way, (from, to), files =>
        {
            BackupLink merged = BackupChain.Combine(BackupFile.ReadTogether(files, token));
            return log.AddVerifiedAsync(kind, from, Merged(files[^1].Head, files[0].Head.Since, merged.Sections),
                merged.Pages.SelectMany(page => page).Where(row => !(row.IsDeletion && settings.Faults.Has(FaultPoint.MergeDropsDeletions))),
                Pace(token), token);
        }, token);
    }

    private async Task MergeAsync(List<LogFile> way, (long From, long To) span, Func<List<BackupFile>, Task> write, CancellationToken token)
    {
        try
        {
            await write(await log.OpenAsync(way, token));
        }
        catch (Exception failure) when (failure is BackupException or UnauthorizedAccessException)
        {
            // A span is given up if one of its files cannot be read. If only the upload was refused, it is tried again.
            bool isUnreadable = failure is BackupException
                || log.Index.FilesAt(span.To).Any(file => file.From == span.From && !log.Index.IsUsable(file));
            if (isUnreadable)
            {
                lock (_lock) _unreadable.Add(span);
            }
            // A restore would fail too. The checker finds out which file is damaged.
            if (failure is BackupException { Code: not "BadKey" }) way.ForEach(log.Index.Suspect);
            throw;
        }
    }

    /// <summary>
    /// A file that cannot be read, as with an earlier key, does not count as old. It is removed once a later full
    /// backup replaces it.
    /// </summary>
    private async Task<bool> IsOlderAsync(LogFile file, TimeSpan age, LogStamp now, CancellationToken token)
    {
        long written;
        bool isKnown;
        lock (_lock) isKnown = _ages.TryGetValue(file.File.Name, out written);
        if (!isKnown)
        {
            try
            {
                written = (await log.OpenAsync(file, token)).Head.Log!.AgeMilliseconds;
            }
            catch (Exception failure) when (failure is BackupException or UnauthorizedAccessException)
            {
                written = long.MaxValue;
            }
            lock (_lock) _ages[file.File.Name] = written;
        }
        return now.AgeMilliseconds - written >= age.TotalMilliseconds;
    }

    private async Task RemoveAsync(LogFile[] outdated, LogFile replacement, LogStamp now, CancellationToken token)
    {
        if (outdated is [] || !await IsSoundAsync(replacement, now, token)) return;
        foreach (LogFile file in outdated)
        {
            await log.RemoveAsync(file, token);
            lock (_lock)
            {
                _ages.Remove(file.File.Name);
                _verifiedAt.Remove(file.File.Name);
            }
        }
    }

    /// <summary>
    /// Checks a replacement before the files that it replaces are removed. The silo that wrote it may have died before
    /// it verified the file.
    /// </summary>
    /// <returns>False if the checker has excluded the file. Damage that this call finds is thrown.</returns>
    private async Task<bool> IsSoundAsync(LogFile replacement, LogStamp now, CancellationToken token)
    {
        if (!log.Index.IsUsable(replacement)) return false;
        string name = replacement.File.Name;
        bool isSuspect = log.Index.Suspects().Any(file => file.File.Name == name);
        bool isVerified = !isSuspect && WasVerifiedLately(name, now);
        try
        {
            if (isVerified)
            {
                await log.ProbeAsync(replacement, token);
            }
            else
            {
                await (await log.OpenAsync(replacement, token)).VerifyAsync(token);
                lock (_lock) _verifiedAt[name] = now.AgeMilliseconds;
            }
        }
        catch (Exception failure) when (failure is BackupException or UnauthorizedAccessException)
        {
            log.Index.Exclude(replacement);
            throw;
        }
        return log.Index.IsUsable(replacement);
    }

    private bool WasVerifiedLately(string name, LogStamp now)
    {
        lock (_lock)
        {
            return _verifiedAt.TryGetValue(name, out long verifiedAt)
                && now.AgeMilliseconds - verifiedAt < VerifiedFor.TotalMilliseconds;
        }
    }

    /// <summary>Removes the scheduled backups that the store took before its backups were continuous.</summary>
    private async Task RemoveEarlierBackupsAsync(LogFile first, LogStamp now, CancellationToken token)
    {
        var catalog = new BackupCatalog(log.Others);
        if (catalog.All is not [.., var last]) return;
        BackupFile replacement = await log.OpenAsync(first, token);
        bool areAllEarlier = last.Moment < replacement.Head.Moment;
        if (!areAllEarlier || !await IsSoundAsync(first, now, token)) return;

        // A backup may build on earlier ones, so the newest goes first.
        foreach (StoredBackup backup in catalog.Pointers.Concat(catalog.All.Reverse()))
            await log.Place.DeleteAsync(backup.File.Name, token);
        await log.ListAsync(token);
    }
}
