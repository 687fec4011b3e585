namespace Orleans.Raft.Backups;

/// <summary>All files of a place, except those in folders that cannot be read.</summary>
/// <param name="Unreadable">Those folders, each with the reason.</param>
internal sealed record PlaceListing(List<PlacedFile> Files, List<(string Folder, string Reason)> Unreadable)
{
    public static async Task<PlaceListing> ReadAsync(IBackupPlace place, CancellationToken token)
    {
        try
        {
            return new([.. await place.ListAsync("", isDeep: true, token)], []);
        }
        catch (UnauthorizedAccessException)
        {
            var listing = new PlaceListing([.. await place.ListAsync("", isDeep: false, token)], []);
            foreach (string folder in await place.ListFoldersAsync("", token))
                await listing.TryAsync(folder, async () => listing.Files.AddRange(await place.ListAsync(folder, isDeep: true, token)));
            return listing;
        }
    }

    /// <summary>Also leaves out the stores whose lineage cannot be read.</summary>
    public async Task CheckRecordsAsync(IBackupPlace place, CancellationToken token)
    {
        Guid[] stores = [.. Files.Where(file => LineageFiles.VersionOf(file) > 0).Select(file => StoreFamily.StoreOf(file.Name)).OfType<Guid>().Distinct()];
        foreach (Guid store in stores) await TryAsync(StoredBackup.FolderOf(store), () => new LineageFiles(place, store).ReadAsync(token));
    }

    /// <summary>An unreadable store may have later backups than the chosen one, unless that has replaced it.</summary>
    /// <param name="chosen">The folder of the chosen store; null if none was found.</param>
    /// <exception cref="BackupException">The choice may be wrong.</exception>
    public async Task RequireNoneNeededAsync(IBackupPlace place, string? chosen, CancellationToken token)
    {
        foreach ((string folder, string reason) in Unreadable)
        {
            if (chosen is null || folder == "log/"
                || (StoreFamily.StoreOf(folder) is { } store && !HasReplaced(await new LineageFiles(place, chosen).ReadAsync(token), store)))
            {
                throw new BackupException("FileFailed", $"'{place.Describe(folder)}' may hold the backup to restore, but cannot be read "
                    + $"({reason.TrimEnd('.')}); repair that, or name the folder of one store");
            }
        }
    }

    /// <summary>Reads a store's lineage; null if that is not possible, but one of some others has replaced the store.</summary>
    public static async Task<LineageRecord?> ReadUnlessReplacedAsync(LineageFiles files, IEnumerable<LineageRecord> others, CancellationToken token)
    {
        try
        {
            return await files.ReadAsync(token);
        }
        catch (Exception failure) when (failure is UnauthorizedAccessException or BackupException
            && StoreFamily.StoreOf(files.Folder) is { } store && others.Any(other => HasReplaced(other, store)))
        {
            return null;
        }
    }

    private static bool HasReplaced(LineageRecord record, Guid store) =>
        record is { IsContested: false, Origin: { } origin } && origin.Ancestors.Take(origin.Replaces).Contains(store);

    private async Task TryAsync(string folder, Func<Task> read)
    {
        try
        {
            await read();
        }
        catch (Exception failure) when (failure is UnauthorizedAccessException or BackupException)
        {
            Files.RemoveAll(file => file.Name.StartsWith(folder, StringComparison.Ordinal));
            Unreadable.Add((folder, failure.Message));
        }
    }
}
