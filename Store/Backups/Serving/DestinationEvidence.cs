using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>Looks in a new store's own destination for the backups that it would pass over.</summary>
internal sealed class DestinationEvidence(KvClient client, OwnFolder folder)
{
    private string Address => folder.Place.Describe("");

    /// <summary>
    /// For a store that would begin empty. The backups of every store count, not only those with this cluster's seeds,
    /// because the hosts that replace lost ones often have other names.
    /// </summary>
    /// <param name="createsFolder">See <see cref="BackupSettings.CreatesFolder"/>.</param>
    public async Task<Evidence?> FindBackupsAsync(bool createsFolder, CancellationToken token)
    {
        try
        {
            PlaceListing listing = await PlaceListing.ReadAsync(folder.Place, token);
            Guid[] stores = [.. (await FindLastFilesAsync(listing, token)).Keys
                .Union(listing.Unreadable.Select(hidden => StoreFamily.StoreOf(hidden.Folder)).OfType<Guid>())];
            return stores is [] ? null : Evidence.Backups(Address, stores);
        }
        catch (DirectoryNotFoundException)
        {
            return createsFolder ? null : Evidence.MissingDestination(Address);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or BackupException)
        {
            return Evidence.UnreadableDestination(Address, failure.Message);
        }
    }

    /// <summary>For a restore: finds the stores that have begun with this backup, and have their own.</summary>
    /// <param name="timed">The source, if a time has chosen the backup; else null.</param>
    public async Task<Evidence?> FindLaterBackupsAsync(BackupFile backup, BackupSource? timed, CancellationToken token)
    {
        List<Guid> heirs = [];
        try
        {
            PlaceListing listing = await PlaceListing.ReadAsync(folder.Place, token);
            foreach ((Guid store, PlacedFile last) in await FindLastFilesAsync(listing, token))
            {
                if (await ReadSourceAsync(last, token) is not { } began) continue;
                if (began == backup.Head.Id
                    || (timed is not null && await StandsInAsync(backup.Head, store, began, timed, token)))
                    heirs.Add(store);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException
            && !backup.Path.StartsWith(Address, StringComparison.Ordinal))
        {
            // A restore must work while another destination is down, as after the loss of its region.
            return null;
        }
        return heirs is [] ? null : Evidence.LaterBackups(backup.Path, Address, [.. heirs]);
    }

    /// <summary>
    /// Whether the chosen cut stands in for a later one of the same store, with which the heir began. Once that cut is
    /// merged away, the same time chooses an earlier one. While it exists, a person has chosen an earlier time.
    /// </summary>
    private async Task<bool> StandsInAsync(
        BackupHead chosen, Guid heir, Guid began, BackupSource source, CancellationToken token)
    {
        if (chosen.Store is not { } store || !(LogFile.PositionIn(began) > chosen.Log?.Position)) return false;
        var lineage = new LineageFiles(folder.Place, heir);
        await lineage.PollAsync(token);
        if (lineage.Record.Origin?.Ancestors.Contains(store) != true) return false;
        try
        {
            await source.OpenAsync(began, token);
            return false;
        }
        catch (BackupException)
        {
            return true;
        }
    }

    private async Task<Guid?> ReadSourceAsync(PlacedFile file, CancellationToken token)
    {
        try
        {
            return (await folder.TryReadAsync(file, token))?.RestoredFrom;
        }
        catch (Exception failure) when (failure is UnauthorizedAccessException or FileNotFoundException)
        {
            // The file is another user's, or its running store has just removed it.
            return null;
        }
    }

    /// <summary>Leaves out this store, whose other silos may have begun their backups meanwhile.</summary>
    private async Task<Dictionary<Guid, PlacedFile>> FindLastFilesAsync(PlaceListing listing, CancellationToken token)
    {
        Guid? own = (await BackupRecords.Schedule.ReadAsync(client, token)).Record?.Store;
        Dictionary<Guid, PlacedFile> last = [];
        foreach (PlacedFile file in listing.Files.Where(StoreFamily.IsBackup).OrderBy(
            file => file.Name, StringComparer.Ordinal))
        {
            if (StoreFamily.StoreOf(file.Name) is { } store && store != own) last[store] = file;
        }
        return last;
    }
}
