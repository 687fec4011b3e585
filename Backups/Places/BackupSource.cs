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
        if (S3Address.Parse(text) is { } address && address.Prefix.EndsWith(".bak", StringComparison.Ordinal))
        {
            int slash = address.Prefix.LastIndexOf('/');
            _file = address.Prefix[(slash + 1)..];
            _place = BackupPlace.Open(address with { Prefix = address.Prefix[..Math.Max(0, slash)] });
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

    /// <summary>Opens the latest backup with its chain; null if the place is empty.</summary>
    /// <param name="latest">Later backups do not count.</param>
    /// <exception cref="BackupException">The place has files, but no backup that is clearly the one.</exception>
    public async Task<BackupFile?> OpenLatestAsync(DateTimeOffset? latest, DateTimeOffset now, CancellationToken token)
    {
        IReadOnlyList<PlacedFile> files = await _place.ListAsync("", isDeep: _file is null, token);
        if (_file is not null)
        {
            BackupFile named = await OpenAsync(files, _file, token);
            return !(named.Head.Moment > latest) ? named : throw new BackupException(
                "FileNotFound", $"'{named.Path}' was taken after {latest.Value.UtcDateTime:s}Z");
        }
        IReadOnlyList<StoredBackup> all = new BackupCatalog(files).All;
        StoredBackup[] early =
            [.. latest is { } time ? all.Take(new BackupTimeline(all, time, now).Count(_place.Describe)) : all];
        if (early is not [.., var last])
        {
            // Hidden files come from file systems and tools.
            if (files.FirstOrDefault(file => !Path.GetFileName(file.Name).StartsWith('.')) is not { } other)
                return null;
            throw new BackupException("FileNotFound", all.Count > 0
                ? $"the first backup in '{_place.Describe("")}' was taken at {all[0].Moment.UtcDateTime:s}Z, after "
                    + $"{latest!.Value.UtcDateTime:s}Z"
                : $"'{_place.Describe("")}' has no scheduled backups, but other files, such as '{other.Name}'; name "
                    + "the destination that they were written to, one backup, or an empty destination");
        }
        BackupFile found = await OpenAsync(files, last.File.Name, token);
        RequireOneStore(early, found.Head, now);
        return found;
    }

    /// <summary>Opens the backup with a given id, and its chain.</summary>
    public async Task<BackupFile> OpenAsync(Guid id, CancellationToken token)
    {
        IReadOnlyList<PlacedFile> files = await _place.ListAsync("", isDeep: _file is null, token);
        string? name = _file ?? files.FirstOrDefault(found => StoredBackup.Of(found)?.Id == id)?.Name;
        return name is not null && await OpenAsync(files, name, token) is { } file && file.Head.Id == id
            ? file
            : throw new BackupException("FileNotFound", $"'{_place.Describe(_file ?? "")}' does not have the backup "
                + $"id={id:N}, whose restore has begun; put it back, or begin with empty data directories");
    }

    public void Dispose()
    {
        _place.Dispose();
        _linked?.Dispose();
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
            catch (Exception other) when (other is BackupException or FileNotFoundException && IdInName(file) is null)
            {
                // A folder may hold any other files too, and links to nothing.
            }
        }
        return null;
    }
}
