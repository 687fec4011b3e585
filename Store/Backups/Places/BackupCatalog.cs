namespace Orleans.Raft.Backups;

/// <summary>The scheduled backups among some files.</summary>
internal sealed class BackupCatalog
{
    private readonly Dictionary<(string Folder, Guid Id), StoredBackup> _byId;

    public BackupCatalog(IEnumerable<PlacedFile> files)
    {
        // Version 0.3.0 repeats the position of an earlier backup if that one has no pointer yet.
        StoredBackup[] found = [.. files.Select(StoredBackup.Of).OfType<StoredBackup>()
            .OrderBy(backup => (backup.Position, !backup.HasPositionInId))
            .DistinctBy(backup => (backup.Folder, backup.Id))];
        All = [.. found.Where(backup => !backup.IsPointer)];
        Pointers = [.. found.Where(backup => backup.IsPointer)];
        _byId = All.ToDictionary(backup => (backup.Folder, backup.Id));
    }

    /// <summary>In the order in which they were written.</summary>
    public IReadOnlyList<StoredBackup> All { get; }

    /// <summary>See <see cref="StoredBackup.IsPointer"/>.</summary>
    public IReadOnlyList<StoredBackup> Pointers { get; }

    /// <summary>The lowest position that the next backup may have.</summary>
    public long NextPosition => All.Concat(Pointers).Select(backup => backup.Position + 1).Append(0).Max();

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

    /// <summary>Whether all backups that this one needs are there, and in no archive class.</summary>
    public bool IsWhole(StoredBackup backup) => ChainOf(backup).Last().Since is null && !ChainOf(backup).Any(link => link.File.IsArchived);

    /// <summary>
    /// The files of one store that can go, in an order that leaves every remaining chain whole after each removal.
    /// </summary>
    /// <param name="lastGood">Always stays.</param>
    /// <param name="period">The usual time between two backups.</param>
    /// <param name="waited">How long attempts have been failing since the latest backup.</param>
    public IReadOnlyList<StoredBackup> FindOutdated(
        Retention keep, StoredBackup lastGood, TimeSpan period, TimeSpan waited)
    {
        // Backups after the last good one were not verified, so they do not count.
        IEnumerable<StoredBackup> wanted = All.TakeLast(keep.Count is { } count
            ? (int)Math.Min(All.Count, (long)count + All.Count(backup => backup.Position > lastGood.Position))
            : CountWithin(keep.Age!.Value - waited, period));
        HashSet<StoredBackup> kept = [];
        foreach (StoredBackup backup in wanted.Append(lastGood))
            kept.UnionWith([.. ChainOf(backup).TakeWhile(link => !kept.Contains(link))]);
        return [.. All.Where(backup => !kept.Contains(backup)).Concat(Pointers)
            .OrderByDescending(backup => ChainOf(backup).Count())];
    }

    /// <summary>
    /// How many of the latest backups cover a span. That includes the last one before the span, which a restore of its
    /// first moment needs. A long gap between two dates may be the jump of a clock, so it counts as about one period.
    /// </summary>
    private int CountWithin(TimeSpan span, TimeSpan period)
    {
        int count = 1;
        for (long ticks = 0; count < All.Count && ticks <= span.Ticks; count++)
            ticks += Math.Clamp((All[^count].Moment - All[^(count + 1)].Moment).Ticks, 0, period.Ticks * 5 / 4);
        return count;
    }
}

/// <summary>Which backups stay: those of a time, or a number of the latest.</summary>
internal sealed record Retention(TimeSpan? Age, int? Count);
