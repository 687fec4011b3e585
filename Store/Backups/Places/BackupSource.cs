using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Backups;

/// <summary>A place to restore from, or one file in it.</summary>
internal sealed class BackupSource : IDisposable
{
    private readonly IBackupPlace _place;
    private readonly string? _file;
    private readonly BackupKey? _key;

    /// <summary>If the named file is a symbolic link, the folder of its target.</summary>
    private readonly FolderPlace? _linked;

    /// <exception cref="BackupException">The text names no place.</exception>
    public BackupSource(string text, BackupKey? key)
    {
        _key = key;
        CloudAddress? address = CloudAddress.Parse(text);
        string path = address?.Prefix ?? (File.Exists(text) ? Path.GetFullPath(text).Replace(Path.DirectorySeparatorChar, '/') : "");
        if (path.EndsWith(LogFile.Extension, StringComparison.Ordinal) && path.LastIndexOf("/log/", StringComparison.Ordinal) is >= 0 and var end)
        {
            (_place, _file) = (address is null ? new FolderPlace(path[..end]) : BackupPlace.Open(address with { Prefix = path[..end] }), path[(end + 1)..]);
        }
        else if (address is not null && path.EndsWith(".bak", StringComparison.Ordinal))
        {
            int slash = path.LastIndexOf('/');
            (_place, _file) = (BackupPlace.Open(address with { Prefix = path[..Math.Max(0, slash)] }), path[(slash + 1)..]);
        }
        else if (File.Exists(text))
        {
            (_place, _file) = (new FolderPlace(Path.GetDirectoryName(Path.GetFullPath(text))!), Path.GetFileName(text));
            if (File.ResolveLinkTarget(Path.GetFullPath(text), returnFinalTarget: true) is { Exists: true } target)
                _linked = new FolderPlace(Path.GetDirectoryName(target.FullName)!);
        }
        else
        {
            _place = BackupPlace.Open(text);
        }
    }

    /// <summary>The source of all backups in a place, which this object then owns.</summary>
    public BackupSource(IBackupPlace place, BackupKey? key) => (_place, _key) = (place, key);

    public FaultPoints Faults { get; init; }

    /// <summary>Whether a person has chosen the store of the backup that was opened last, by its folder or a file.</summary>
    public bool IsNamed { get; private set; } = true;

    /// <summary>Whether the chain of the backup may lie in folders below the place.</summary>
    private bool IsDeep => _file is null || _file.EndsWith(LogFile.Extension, StringComparison.Ordinal);

    /// <summary>Opens the latest backup with its chain; null if the place is empty.</summary>
    /// <param name="latest">Later backups do not count.</param>
    /// <exception cref="BackupException">The place has files, but no backup that is clearly the one.</exception>
    public async Task<BackupFile?> OpenLatestAsync(DateTimeOffset? latest, DateTimeOffset now, CancellationToken token)
    {
        if (_file is not null)
        {
            BackupFile named = await OpenAsync(await ListAsync(token), _file, token);
            return !(named.Head.Moment > latest) ? named : throw new BackupException(
                "FileNotFound", $"'{named.Path}' was taken after {latest.Value.UtcDateTime:s}Z");
        }
        (string Folder, BackupFile Backup)? chosen = await ChooseAsync(latest, now, mayStandIn: true, token);
        IsNamed = chosen?.Folder == "";
        return chosen?.Backup;
    }

    /// <summary>The folder of the store with the latest backup, and that backup; null if the place is empty.</summary>
    /// <exception cref="BackupException">The place has files, but no backup that is clearly the one.</exception>
    public Task<(string Folder, BackupFile Backup)?> ChooseLatestAsync(DateTimeOffset now, CancellationToken token) =>
        ChooseAsync(latest: null, now, mayStandIn: false, token);

    /// <summary>Opens the backup with a given id, and its chain.</summary>
    public async Task<BackupFile> OpenAsync(Guid id, CancellationToken token)
    {
        IReadOnlyList<PlacedFile> files = await ListAsync(token);
        if (_file is null && LogFile.PositionIn(id) is { } position)
        {
            foreach (SegmentLog log in SegmentLog.AllIn(_place, files, _key))
                if (await HasCutAsync(log, position, id, token)) return await log.OpenCutAsync(position, token);
        }
        string? name = _file ?? files.FirstOrDefault(found => StoredBackup.Of(found)?.Id == id)?.Name;
        return name is not null && await OpenAsync(files, name, token) is { } file && file.Head.Id == id
            ? file
            : throw new BackupException("FileNotFound", $"'{_place.Describe(_file ?? "")}' does not have the backup "
                + $"id={id:N}, whose restore has begun; put it back, make it readable, or begin with empty data directories");
    }

    public void Dispose()
    {
        _place.Dispose();
        _linked?.Dispose();
    }

    private static async Task<bool> HasCutAsync(SegmentLog log, long position, Guid id, CancellationToken token)
    {
        try
        {
            return log.Index.EndingAt(position) is [var file, ..] && (await log.OpenAsync(file, token)).Head.Id == id;
        }
        catch (Exception other) when (other is BackupException or UnauthorizedAccessException)
        {
            // The log of another store may have another key or owner, or be archived.
            log.Index.Exclude(log.Index.EndingAt(position)[0]);
            return await HasCutAsync(log, position, id, token);
        }
    }

    private async Task<IReadOnlyList<PlacedFile>> ListAsync(CancellationToken token) =>
        _file is null ? (await PlaceListing.ReadAsync(_place, token)).Files : await _place.ListAsync("", IsDeep, token);

    private async Task<(string Folder, BackupFile Backup)?> ChooseAsync(
        DateTimeOffset? latest, DateTimeOffset now, bool mayStandIn, CancellationToken token)
    {
        PlaceListing listing = await PlaceListing.ReadAsync(_place, token);
        await listing.CheckRecordsAsync(_place, token);
        (string Folder, BackupFile Backup)? chosen = await ChooseAsync(listing.Files, latest, now, mayStandIn, token);
        if (!Faults.Has(FaultPoint.UnreadableStoreIgnored)) await listing.RequireNoneNeededAsync(_place, chosen?.Folder, token);
        return chosen;
    }

    /// <summary>Follows the records of the lineage. Dates decide only among the stores that have no origin there.</summary>
    /// <param name="mayStandIn">Whether a store without backups counts with the one that it was restored from.</param>
    private async Task<(string Folder, BackupFile Backup)?> ChooseAsync(
        IReadOnlyList<PlacedFile> files, DateTimeOffset? latest, DateTimeOffset now, bool mayStandIn, CancellationToken token)
    {
        ILookup<Guid?, PlacedFile> byStore = files.ToLookup(file => StoreFamily.StoreOf(file.Name));
        StoreFamily family = await StoreFamily.ReadAsync(_place,
            files.Any(file => LineageFiles.VersionOf(file) > 0) ? byStore.Select(store => store.Key).OfType<Guid>() : [], token);
        IReadOnlyList<PlacedFile> dated = files;
        List<DateTimeOffset> firstDates = [];
        if (Array.Find(family.Current, member => member.Record.Origin is not null) is { } current)
        {
            dated = [.. byStore.Where(store => family.Find(store.Key)?.Record.Origin is null).SelectMany(store => store)];
            if (!Faults.Has(FaultPoint.RestoreGuessesHistory))
                await RequireOneHistoryAsync(family, current, byStore[current.Store], dated, now, token);
            foreach (Guid store in current.Line.Where(store => family.Find(store)?.Record.Origin is not null))
            {
                if (await FindByDateAsync([.. byStore[store]], latest, now, firstDates, token) is { } own) return own;
                if (latest is not null) continue;
                return mayStandIn && current.Record.Origin!.Backup is { } first
                    ? (StoredBackup.FolderOf(store), await OpenStandInAsync(current, first, byStore, now, token))
                    : throw new BackupException("FileNotFound", $"the latest store, {StoreFamily.Describe(_place, [current])}, "
                        + "has no full backup there yet; use the destination of its backups, or wait for its first one"
                        + DescribeEarlier(current, byStore));
            }
        }
        if (await FindByDateAsync(dated, latest, now, firstDates, token) is { } found) return found;
        // Hidden files come from file systems and tools.
        if (files.FirstOrDefault(file => !Path.GetFileName(file.Name).StartsWith('.') && !file.Name.Split('/').Any(SystemFiles.Contains)) is not { } other)
            return null;
        throw new BackupException("FileNotFound", firstDates.Count > 0
            ? $"the first backup in '{_place.Describe("")}' was taken at {firstDates.Min().UtcDateTime:s}Z, after {latest!.Value.UtcDateTime:s}Z"
            : files.Any(file => LogFile.Of(file) is not null)
            ? $"the first full backup in '{_place.Describe("")}' is not complete, so nothing can be restored yet"
            : $"'{_place.Describe("")}' has no scheduled backups, but other files, such as '{other.Name}'; name "
                + "the destination that they were written to, one backup, or an empty destination");
    }

    /// <summary>The cut of a promotion never stands in, because the promoted cluster may have later backups elsewhere.</summary>
    private string DescribeEarlier(StoreFamily.Member current, ILookup<Guid?, PlacedFile> byStore) =>
        Array.FindAll(current.Line, store => byStore[store].Any(StoreFamily.IsBackup)) is [var earlier, ..]
            ? $". For the data from before that store began, name the folder '{_place.Describe(StoredBackup.FolderOf(earlier))}'"
            : "";

    /// <summary>A restore of an earlier moment may have been abandoned, so only the predecessor's last backup stands in.</summary>
    private async Task<BackupFile> OpenStandInAsync(
        StoreFamily.Member current, Guid id, ILookup<Guid?, PlacedFile> byStore, DateTimeOffset now, CancellationToken token)
    {
        BackupFile standIn = await OpenAsync(id, token);
        Guid predecessor = Array.Find(current.Line, store => byStore[store].Any(StoreFamily.IsBackup));
        PlacedFile[] files = [.. byStore[predecessor]];
        bool endsLog = standIn.Head.Store == predecessor && new BackupCatalog(files).All.Count == 0
            && SegmentLog.AllIn(_place, files, _key) is [var log] && log.Index.Tip == LogFile.PositionIn(id);
        return !endsLog && await FindByDateAsync(files, latest: null, now, [], token) is { } last && last.Backup.Head.Id != id
            ? throw new BackupException("BadArgument", $"the latest store was restored from '{standIn.Path}' and has no backup "
                + $"yet, but the store before it ends with '{last.Backup.Path}'; name one of the two files")
            : standIn;
    }

    private async Task RequireOneHistoryAsync(StoreFamily family, StoreFamily.Member current,
        IEnumerable<PlacedFile> own, IReadOnlyList<PlacedFile> dated, DateTimeOffset now, CancellationToken token)
    {
        bool isContested = family.Current.Any(other => other != current
            && (other.Record.Origin is not null || current.Line.Contains(other.Store)));
        // Earlier releases have replaced stores without a record.
        if (isContested || (dated.Any(file => !IsReplaced(file.Name) && StoreFamily.IsBackup(file))
            && !(current.Record.Origin is { Replaces: > 0 } && await IsLatestByDateAsync(current.Store, [.. dated, .. own], now, token))
            && await FindByDateAsync(dated, latest: null, now, [], token) is { } last && !IsReplaced(last.Folder)))
        {
            throw new BackupException("BadArgument", "several stores have written backups, and none has replaced the others: "
                + $"{StoreFamily.Describe(_place, family.Current)}; name the folder of one, or move the others out of the destination");
        }

        bool IsReplaced(string name) => family.Find(StoreFamily.StoreOf(name)) is { } member && !family.Current.Contains(member);
    }

    /// <summary>Whether no other store has written since the first backup of a restored one.</summary>
    private async Task<bool> IsLatestByDateAsync(Guid store, IReadOnlyList<PlacedFile> files, DateTimeOffset now, CancellationToken token)
    {
        try
        {
            return (await FindByDateAsync(files, latest: null, now, [], token))?.Folder == StoredBackup.FolderOf(store);
        }
        catch (BackupException)
        {
            // The records may still decide.
            return false;
        }
    }

    /// <param name="firstDates">Gets the dates of the earliest backups.</param>
    private async Task<(string Folder, BackupFile Backup)?> FindByDateAsync(IReadOnlyList<PlacedFile> files,
        DateTimeOffset? latest, DateTimeOffset now, List<DateTimeOffset> firstDates, CancellationToken token)
    {
        IReadOnlyList<StoredBackup> all = new BackupCatalog(files).All;
        List<StoredBackup> early = [.. latest is { } time ? all.Take(new BackupTimeline(all, time, now).Count(_place.Describe)) : all];
        firstDates.AddRange(all.Take(1).Select(backup => backup.Moment));
        foreach (SegmentLog log in SegmentLog.AllIn(_place, files, _key))
        {
            // Among the other backups, a log counts with its first cut and with its last one up to the time.
            var timeline = new LogTimeline(log, token);
            if (timeline.First is not { } first) continue;
            firstDates.Add(await timeline.DateOfAsync(first));
            if ((latest is null ? timeline.Last : await timeline.FindAsync(latest.Value, now)) is not { } cut) continue;
            DateTimeOffset date = await timeline.DateOfAsync(cut);
            early.Add(new StoredBackup(first.File, log.Folder, firstDates[^1] < date ? firstDates[^1] : date, default, null));
            early.Add(new StoredBackup(cut.File, log.Folder, date, default, null));
        }
        if (early.OrderBy(backup => backup.Position).ToArray() is [.., var last] ordered)
        {
            BackupFile found = await OpenAsync(files, last.File.Name, token);
            RequireOneStore(ordered, found.Head, now);
            return (last.Folder, found);
        }
        return null;
    }

    /// <summary>
    /// A store that began empty by accident also writes backups, and they are the latest. So the latest store counts
    /// only if it is the only one, or if it was restored and no other has written since its first backup.
    /// </summary>
    private void RequireOneStore(StoredBackup[] backups, BackupHead latest, DateTimeOffset now)
    {
        string own = backups[^1].Folder;
        // A first backup with a date in the future does not show which store came later.
        StoredBackup first = backups.First(backup => backup.Folder == own);
        bool followsOthers = latest.RestoredFrom is not null
            && (first.HasPositionInId || first.Moment - now < BackupTimeline.Tolerance);
        if (backups.SkipWhile(backup => followsOthers && backup.Folder != own).All(backup => backup.Folder == own))
            return;
        IEnumerable<string> stores = backups.GroupBy(backup => backup.Folder).Select(store =>
            $"'{_place.Describe(store.Key)}' (until {store.Last().Moment.UtcDateTime:s}Z)");
        throw new BackupException("BadArgument",
            $"several stores have written backups: {string.Join(", ", stores)}; name the folder of one");
    }

    private async Task<BackupFile> OpenAsync(IReadOnlyList<PlacedFile> files, string name, CancellationToken token)
    {
        PlacedFile named = files.FirstOrDefault(file => file.Name == name)
            ?? throw new BackupException("FileNotFound", $"there is no file '{_place.Describe(name)}'");
        if (LogFile.Of(named) is { } cut)
            return await SegmentLog.AllIn(_place, files, _key).First(log => log.Folder == cut.Folder).OpenCutAsync(cut.To, token);
        BackupFile latest = await BackupFile.OpenAsync(named.In(_place), _key, token);
        PlacedFile[] beside = [.. files.Where(file => Path.GetDirectoryName(file.Name) == Path.GetDirectoryName(name))];
        List<IBackupBytes> near = [.. beside.Select(file => file.In(_place))];
        if (_linked is not null && latest.Head.Since is not null)
            near.AddRange((await _linked.ListAsync("", isDeep: false, token)).Select(file => file.In(_linked)));
        ILookup<Guid?, IBackupBytes> byId = near.ToLookup(IdInName);
        BackupFile link = latest;
        for (int length = 1; link.Head.Since is { } since; length++)
        {
            if (length == BackupFormat.MaxChainLength)
                throw new BackupException("BadBackup", $"'{latest.Path}' does not lead to a full backup");
            link = link.Earlier = await FindAsync(since, byId, token) ?? throw new BackupException("FileNotFound",
                $"'{link.Path}' holds only the changes since id={since:N}, which is missing or damaged; put that "
                + "backup into the same folder, or restore an earlier time");
        }
        return latest;
    }

    private static Guid? IdInName(IBackupBytes file) =>
        StoredBackup.Of(new PlacedFile(Path.GetFileName(file.Name), file.Length))?.Id;

    /// <param name="files">By the id in their names. Backups that were taken by hand have none there.</param>
    private async Task<BackupFile?> FindAsync(Guid id, ILookup<Guid?, IBackupBytes> files, CancellationToken token)
    {
        foreach (IBackupBytes file in files[id].Concat(files[null]))
        {
            try
            {
                BackupFile found = await BackupFile.OpenAsync(file, _key, token);
                if (found.Head.Id == id) return found;
            }
            catch (Exception other) when (other is BackupException or FileNotFoundException or UnauthorizedAccessException && IdInName(file) is null)
            {
                // A folder may hold any other files too, and links to nothing.
            }
        }
        return null;
    }
}
