namespace Orleans.Raft.Backups;

/// <summary>Removes outdated backups from a place that may refuse it, as a locked bucket does.</summary>
internal static class BackupRemover
{
    /// <param name="outdated">As <see cref="BackupCatalog.FindOutdated"/> returns them.</param>
    /// <returns>The backups that remain, and those of them that the place has refused to remove.</returns>
    public static async Task<(BackupCatalog Left, RefusedRemoval? Refused)> RemoveAsync(
        IBackupPlace place, BackupCatalog catalog, IReadOnlyList<StoredBackup> outdated, CancellationToken token)
    {
        HashSet<StoredBackup> needed = [];
        string? reason = null;
        foreach (StoredBackup backup in outdated.Where(backup => !needed.Contains(backup)))
        {
            try
            {
                await place.DeleteAsync(backup.File.Name, token);
            }
            catch (UnauthorizedAccessException refusal)
            {
                // The backup stays, so it must stay restorable.
                needed.UnionWith(catalog.ChainOf(backup));
                reason ??= refusal.Message;
            }
        }
        var rest = new BackupCatalog(catalog.All.Except(outdated.Except(needed)).Select(backup => backup.File));
        return (rest, reason is null ? null : new RefusedRemoval(outdated.Count(needed.Contains), reason));
    }
}
