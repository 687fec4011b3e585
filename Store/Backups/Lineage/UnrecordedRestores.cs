namespace Orleans.Raft.Backups;

/// <summary>
/// Adds the restores of earlier releases to the lineage. They leave no record, but each backup of a restored store
/// names the backup that the store began with.
/// </summary>
/// <param name="files">All files of the destination, by store.</param>
internal sealed class UnrecordedRestores(OwnFolder own, ILookup<Guid?, PlacedFile> files)
{
    private readonly HashSet<Guid> _visited = [];

    private IEnumerable<Guid> Stores => files.Select(store => store.Key).OfType<Guid>();

    /// <summary>Records where a running store comes from, and the stores that were restored from it.</summary>
    /// <returns>The store's origin; null if it has none.</returns>
    public static async Task<StoreOrigin?> RecordAsync(OwnFolder own, Guid store, CancellationToken token)
    {
        if ((await own.Place.ListFoldersAsync("", token)).All(folder => (StoreFamily.StoreOf(folder) ?? store) == store))
            return (await new LineageFiles(own.Place, store).ReadAsync(token)).Origin;
        PlaceListing listing = await PlaceListing.ReadAsync(own.Place, token);
        await listing.CheckRecordsAsync(own.Place, token);
        var restores = new UnrecordedRestores(own, listing.Files.ToLookup(file => StoreFamily.StoreOf(file.Name)));
        StoreOrigin? origin = (await restores.RecordLineAsync(store, token)).Origin;
        await restores.RecordCopiesAsync(store, origin, token);
        return origin;
    }

    private async Task<LineageRecord> RecordLineAsync(Guid store, CancellationToken token)
    {
        LineageRecord record = await new LineageFiles(own.Place, store).ReadAsync(token);
        if (record.Origin is not null || !_visited.Add(store) || await ReadSourceAsync(store, token) is not { } source) return record;
        foreach (Guid parent in Stores)
        {
            if (await IsLastAsync(parent, source, token) is not { } isLast) continue;
            LineageRecord earlier = await RecordLineAsync(parent, token);
            // Among stores without records, the dates still decide.
            return earlier is { Origin: null, Relatives: [] } ? record : await SetOriginAsync(store, parent, earlier.Origin, isLast, token);
        }
        return record;
    }

    private async Task RecordCopiesAsync(Guid store, StoreOrigin? origin, CancellationToken token)
    {
        foreach (Guid other in Stores.Where(other => other != store))
        {
            if (await ReadSourceAsync(other, token) is not { } source || await IsLastAsync(store, source, token) is null) continue;
            await SetOriginAsync(other, store, origin, replaces: false, token);
            await new LineageFiles(own.Place, store).ChangeAsync(record => record.With(other), token);
        }
    }

    private Task<LineageRecord> SetOriginAsync(Guid store, Guid parent, StoreOrigin? earlier, bool replaces, CancellationToken token)
    {
        StoreOrigin origin = StoreOrigin.After(parent, earlier);
        origin = origin with { Replaces = replaces ? origin.Replaces : 0, Seeds = earlier?.Seeds };
        return new LineageFiles(own.Place, store).ChangeAsync(record => record with { Origin = record.Origin ?? origin }, token);
    }

    private async Task<Guid?> ReadSourceAsync(Guid store, CancellationToken token) =>
        files[store].Where(StoreFamily.IsBackup).MaxBy(file => file.Name, StringComparer.Ordinal) is { } latest
            ? (await TryReadAsync(latest, token))?.RestoredFrom
            : null;

    /// <returns>Whether a backup is the last one of a store; null if the store does not have it.</returns>
    private async Task<bool?> IsLastAsync(Guid store, Guid backup, CancellationToken token)
    {
        IReadOnlyList<StoredBackup> scheduled = new BackupCatalog(files[store]).All;
        LogFile[] log = [.. files[store].Select(LogFile.Of).OfType<LogFile>().OrderBy(file => file.To)];
        long? position = LogFile.PositionIn(backup);
        if (scheduled.FirstOrDefault(one => one.Id == backup) is { } found)
            return found == scheduled[^1] && (log is [] || (await TryReadAsync(log[^1].File, token))?.Moment < found.Moment);
        return Array.Find(log, file => file.To == position) is { } cut && await TryReadAsync(cut.File, token) is { } head && head.Id == backup
            ? cut.To == log[^1].To && scheduled.All(one => one.Moment < head.Moment)
            : null;
    }

    private async Task<BackupHead?> TryReadAsync(PlacedFile file, CancellationToken token)
    {
        try
        {
            return await own.TryReadAsync(file, token);
        }
        catch (UnauthorizedAccessException)
        {
            // Another user's store must not end the search among the others.
            return null;
        }
    }
}
