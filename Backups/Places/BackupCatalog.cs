namespace Orleans.Raft.Backups;

/// <summary>The scheduled backups among some files.</summary>
internal sealed class BackupCatalog
{
    private readonly Dictionary<(string Folder, Guid Id), StoredBackup> _byId;

    public BackupCatalog(IEnumerable<PlacedFile> files)
    {
        All = [.. files.Select(StoredBackup.Of).OfType<StoredBackup>().OrderBy(backup => backup.Moment)
            .DistinctBy(backup => (backup.Folder, backup.Id))];
        _byId = All.ToDictionary(backup => (backup.Folder, backup.Id));
    }

    /// <summary>The oldest comes first.</summary>
    public IReadOnlyList<StoredBackup> All { get; }

    /// <summary>A backup and the earlier ones that it needs, as far as they are there.</summary>
    public IEnumerable<StoredBackup> ChainOf(StoredBackup backup)
    {
        StoredBackup? link = backup;
        for (int length = 0; link is not null && length < BackupFormat.MaxChainLength; length++)
        {
            yield return link;
            link = link.Since is { } since ? _byId.GetValueOrDefault((link.Folder, since)) : null;
        }
    }

    /// <summary>Whether all backups are there that this one needs.</summary>
    public bool IsWhole(StoredBackup backup) => ChainOf(backup).Last().Since is null;

    /// <summary>
    /// The backups of one store that can go, in an order that leaves every remaining chain whole after each removal.
    /// </summary>
    /// <param name="lastGood">Always stays.</param>
    public IReadOnlyList<StoredBackup> FindOutdated(Retention keep, DateTimeOffset now, StoredBackup lastGood)
    {
        IEnumerable<StoredBackup> wanted = keep.Count is { } count
            // Backups after the last good one were not verified, so they do not count.
            ? All.TakeLast(count + All.Count(backup => backup.Moment > lastGood.Moment))
            // The last backup before the limit is the one that a restore of that time needs.
            : All.Skip(All.Count(backup => now - backup.Moment > keep.Age) - 1);
        HashSet<StoredBackup> kept = [];
        foreach (StoredBackup backup in wanted.Append(lastGood))
            kept.UnionWith([.. ChainOf(backup).TakeWhile(link => !kept.Contains(link))]);
        return [.. All.Where(backup => !kept.Contains(backup)).OrderByDescending(backup => ChainOf(backup).Count())];
    }
}

/// <summary>Which backups stay: those of a time, or a number of the latest.</summary>
internal sealed record Retention(TimeSpan? Age, int? Count);
