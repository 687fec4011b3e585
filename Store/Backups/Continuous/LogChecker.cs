using Orleans.Raft.Core;

namespace Orleans.Raft.Backups;

/// <summary>
/// Finds the files that a restore could not use, and excludes them from the index. It reads each new segment back, lists the log, and
/// probes older files in turn. Calls must not overlap.
/// </summary>
internal sealed class LogChecker
{
    private const int RoundsPerRecentListing = 6, SegmentsAtOnce = 4, MostCachedBytes = 8 << 20, MostRemembered = 8, SuspectsPerRound = 16;

    private readonly SegmentLog _log;
    private readonly LogSettings _settings;
    private readonly TimeProvider _time;
    private readonly Action<string> _warn;

    // Excluded files that are verified again once a probe succeeds.
    private readonly HashSet<string> _mayReturn;

    // The checked neighbours on the way to the last cut. A file with a new length or time is checked again.
    private readonly HashSet<(LogFile, LogFile)> _linked = [];
    private long? _listedAt, _checkedUpTo;
    private BackupHead? _lastChecked;
    private long _rounds;
    private bool _hasFailed, _hasVerifiedWay;

    /// <param name="excluded">The last silo's <see cref="Excluded"/>.</param>
    public LogChecker(SegmentLog log, LogSettings settings, TimeProvider time, string? excluded, Action<string> warn)
    {
        (_log, _settings, _time, _warn) = (log, settings, time, warn);
        _mayReturn = [.. excluded?.Split(' ').Select(name => log.Folder + name) ?? []];
        foreach (LogFile file in _mayReturn.Select(name => LogFile.Of(new PlacedFile(name, 0))).OfType<LogFile>()) log.Index.Exclude(file);
    }

    /// <summary>The last cut that was read back; null until the files of earlier shippers have been verified.</summary>
    public LogStamp? Checked => _hasVerifiedWay ? _lastChecked?.Log : null;

    /// <inheritdoc cref="LogStatus.Excluded"/>
    public string? Excluded => Index.Where(file => !Index.IsUsable(file) && !IsBeginning(file)) is [_, ..] files
        ? string.Join(' ', files.TakeLast(MostRemembered).Select(file => file.File.Name[_log.Folder.Length..]))
        : null;

    private LogIndex Index => _log.Index;

    /// <summary>One regular round.</summary>
    public async Task CheckAsync(CancellationToken token)
    {
        bool looks = !_settings.Faults.Has(FaultPoint.HoleNotNoticed), isRecentDue = ++_rounds % RoundsPerRecentListing == 0 || _hasFailed;
        _hasFailed = true;
        if (_listedAt is null || (looks && _time.IsDue(_listedAt, _log.ListingPause)))
        {
            await _log.ListAsync(token);
            _listedAt = _time.GetTimestamp();
        }
        else if (looks && isRecentDue)
        {
            await _log.ListRecentAsync(token);
        }
        await ReadBackAsync(() => default, token);
        if (!_settings.Faults.Has(FaultPoint.UnverifiedFileTrusted)) await VerifyWayAsync(token);
        _hasVerifiedWay = true;
        bool probes = looks && !_settings.Faults.Has(FaultPoint.UnreadableFileTrusted);
        if (probes) await ProbeInTurnAsync(token);
        foreach (LogFile file in Index.Suspects().OrderByDescending(file => (file.Kind, file.To)).Take(SuspectsPerRound))
        {
            List<string> strays = await ExcludeStraysAsync(file.To, token);
            if (!strays.Contains(file.File.Name)) await VerifyAsync(file, token);
            // If this file was excluded until now, the files before it have not been compared with it.
            await ExcludeStraysAsync(file.From, token);
        }
        // A link that cannot be read fails every round, so it must not come before the suspects.
        if (probes) await CheckNextLinkAsync(token);
        // A restore begins with this record.
        if (isRecentDue) await new LineageFiles(_log.Place, _log.Folder).ReadAsync(token);
        _hasFailed = false;
    }

    /// <summary>Checks only the way to the last cut, with few requests.</summary>
    public async Task CheckLatestAsync(Func<ValueTask> onProgress, CancellationToken token)
    {
        if (!_settings.Faults.Has(FaultPoint.HoleNotNoticed)) await _log.ListRecentAsync(token);
        if (Index.FindWay(Index.Tip) is [var full, ..]) await ProbeAsync(full, isNeeded: true, token);
        await ReadBackAsync(onProgress, token);
        foreach (LogFile file in Index.Suspects().Intersect(Index.FindWay(Index.Tip) ?? []))
        {
            await ExcludeStraysAsync(file.To, token);
            await onProgress();
        }
    }

    /// <summary>The segment beside a full backup may build on no cut. It is sound, and holds the marks for the next shipper.</summary>
    private bool IsBeginning(LogFile file) => file.Kind == LogFileKind.Second
        && (file.To == 0 || Index.FilesAt(file.To) is [.., { Kind: LogFileKind.Full }]);

    private async Task ReadBackAsync(Func<ValueTask> onProgress, CancellationToken token)
    {
        // The silo that shipped before may not have read its last segments back, unless it has merged them.
        _checkedUpTo ??= Math.Max(Index.Tip - _settings.Merged.Minute, Index.All(LogFileKind.Minute).LastOrDefault()?.To ?? 0) - 1;
        foreach (LogFile[] some in Index.Where(file => file.Kind == LogFileKind.Second && file.To > _checkedUpTo).Where(Index.IsUsable).Chunk(SegmentsAtOnce))
        {
            foreach ((LogFile file, BackupHead? head) in some.Zip(await Requests.SendAsync(some, file => VerifyAsync(file, token))))
            {
                if (head is not null && head.Since != Guid.Empty && _lastChecked?.Log!.Position == file.From && head.Since != _lastChecked.Id)
                    await ExcludeStraysAsync(file.From, token);
                (_lastChecked, _checkedUpTo) = (head ?? _lastChecked, file.To);
            }
            await onProgress();
        }
    }

    /// <summary>Reads back the files that a restore of the last cut would use, unless a silo has done so.</summary>
    private async Task VerifyWayAsync(CancellationToken token)
    {
        foreach (LogFile file in Index.FindWay(Index.Tip) ?? [])
            if (_log.IsUnverified(file) && await VerifyAsync(file, token) is not null) _log.RecordVerified(file);
    }

    /// <summary>The oldest link comes first, because a merge soon checks those between the latest segments.</summary>
    private async Task CheckNextLinkAsync(CancellationToken token)
    {
        List<LogFile> way = Index.FindWay(Index.Tip) ?? [];
        (LogFile, LogFile)[] links = [.. way.Zip(way.Skip(1))];
        _linked.IntersectWith(links);
        if (links.Except(_linked).FirstOrDefault() is not ({ } file, var next)) return;
        await ExcludeStraysAsync(file.To, token);
        _linked.Add((file, next));
    }

    /// <summary>A stray is a sound file on which the next one does not build: a slow shipper has written it in place of a lost segment.</summary>
    /// <returns>The names of the strays at this position.</returns>
    private async Task<List<string>> ExcludeStraysAsync(long position, CancellationToken token)
    {
        List<string> strays = [];
        if (_settings.Faults.Has(FaultPoint.StraySegmentTrusted)
            || Index.Where(file => file.From == position && file.To > position && Index.IsUsable(file)) is not [.., var next]
            || await TryReadHeadAsync(next, token) is not { Since: { } expected } || expected == Guid.Empty) return strays;
        foreach (LogFile file in Index.FilesAt(position))
        {
            if (await TryReadHeadAsync(file, token) is not { } head || head.Id == expected) continue;
            Exclude(file, $"'{_log.Place.Describe(next.File.Name)}' does not build on '{_log.Place.Describe(file.File.Name)}'");
            strays.Add(file.File.Name);
        }
        return strays;
    }

    /// <returns>Null if the file is damaged or gone, or has an earlier key.</returns>
    private async Task<BackupHead?> TryReadHeadAsync(LogFile file, CancellationToken token)
    {
        BackupHead? head = null;
        await TryReadAsync(file, async () => head = (await _log.OpenAsync(file, token)).Head, mayHaveEarlierKey: true, token);
        return head;
    }

    /// <summary>Lifecycle rules take the oldest files first, so the full backup that the last cut needs is probed in every round.</summary>
    private async Task ProbeInTurnAsync(CancellationToken token)
    {
        if (Index.Where(file => file.File.IsArchived && Index.IsUsable(file)) is [.., var latest] archived)
        {
            Exclude(latest, BackupException.Archived(_log.Place.Describe(latest.File.Name)).Message);
            Array.ForEach(archived, Index.Exclude);
        }
        List<LogFile> way = Index.FindWay(Index.Tip) ?? [];
        LogFile[] segments = Index.Where(file => file.Kind == LogFileKind.Second && Index.IsUsable(file));
        LogFile[] others = Index.Where(file => Index.IsUsable(file) ? file.Kind != LogFileKind.Second : _mayReturn.Contains(file.File.Name));
        LogFile[] probed = [.. way.Take(1), .. InTurn(way), .. InTurn(Index.All(LogFileKind.Full)), .. InTurn(others), .. segments.Take(1)];
        foreach (LogFile file in probed.Distinct()) await ProbeAsync(file, way.Contains(file), token);

        IEnumerable<LogFile> InTurn(IReadOnlyList<LogFile> files) => files.Skip((int)(_rounds % Math.Max(1, files.Count))).Take(1);
    }

    private async Task ProbeAsync(LogFile file, bool isNeeded, CancellationToken token)
    {
        bool isReadable = await TryReadAsync(file, async () =>
        {
            await _log.ProbeAsync(file, token);
            if (!file.File.IsArchived && _mayReturn.Remove(file.File.Name)) Index.Suspect(file);
        }, mayHaveEarlierKey: !isNeeded, token);
        if (!isReadable && !Index.IsUsable(file)) _mayReturn.Add(file.File.Name);
    }

    /// <returns>Null if the file is damaged or gone.</returns>
    private async Task<BackupHead?> VerifyAsync(LogFile file, CancellationToken token)
    {
        BackupFile? opened = null;
        if (!await TryReadAsync(file, async () => await (opened = await _log.OpenAsync(file, MostCachedBytes, token)).VerifyAsync(token),
                mayHaveEarlierKey: false, token))
            return null;
        if (opened!.Head.Since == Guid.Empty) Index.Exclude(file);
        else Index.Admit(file);
        return opened.Head;
    }

    /// <returns>False if the file is damaged or gone. An earlier key, where it is allowed, is no damage.</returns>
    private async Task<bool> TryReadAsync(LogFile file, Func<Task> read, bool mayHaveEarlierKey, CancellationToken token)
    {
        try
        {
            await read();
            return true;
        }
        catch (BackupException earlier) when (earlier.Code == "BadKey" && mayHaveEarlierKey)
        {
            // An earlier moment is restored with its own key.
            return true;
        }
        catch (Exception damage) when (damage is BackupException or UnauthorizedAccessException)
        {
            Exclude(file, damage is BackupException { Damage: { } what }
                ? $"{what}; moments that need this file cannot be restored"
                : damage.Message);
            // These come from the destination, not from the content.
            if (damage is UnauthorizedAccessException or { InnerException: not null })
                lock (_mayReturn) _mayReturn.Add(file.File.Name);
        }
        catch (IOException)
        {
            if (await _log.Place.FindAsync(file.File.Name, token) is not null) throw;
            // It may have been outdated. If not, the span shows the loss.
            Index.Remove(file);
        }
        return false;
    }

    private void Exclude(LogFile file, string why)
    {
        if (Index.IsUsable(file)) _warn(why);
        Index.Exclude(file);
    }
}
