namespace Orleans.Raft.Storage;

/// <summary>Defines the file and folder names in a data directory, and locks the directory.</summary>
internal static class DataDirectory
{
    public const string LogDirectory = "log";
    public const string SnapshotDirectory = "snapshots";
    public const string IdentityFile = "store";

    /// <summary>Belongs to the engine that keeps rows on disk.</summary>
    public const string RowDirectory = "rows";

    /// <summary>The suffix of a file that is still being written.</summary>
    public const string TemporarySuffix = ".tmp";

    private const string LockFile = "lock";

    public static async ValueTask<IAsyncDisposable> LockAsync(IDisk disk)
    {
        await disk.CreateDirectoryAsync("");
        // Checked before the lock file is made, so that another program's directory stays unchanged.
        await RefuseForeignAsync(disk, "", IsOurs);
        return await disk.LockAsync(LockFile);
    }

    /// <summary>
    /// Classifies the content of a directory without changing it. A missing directory counts as empty.
    /// </summary>
    public static async ValueTask<DirectoryContent> InspectAsync(IDisk disk, string directory)
    {
        IReadOnlyList<string> names = await ListAsync(disk, directory);
        return names.Count == 0 ? DirectoryContent.Nothing
            : names.Contains(IdentityFile) && names.All(IsOurs) ? DirectoryContent.Store
            : DirectoryContent.Other;
    }

    /// <summary>
    /// Lists the store's own entries in a directory. Throws if the directory also contains an entry that belongs
    /// neither to a store nor to the operating system.
    /// </summary>
    public static async ValueTask<IReadOnlyList<string>> RefuseForeignAsync(IDisk disk, string directory,
        Predicate<string> isOurs)
    {
        IReadOnlyList<string> names = await ListAsync(disk, directory);
        string? foreign = names.FirstOrDefault(name => !isOurs(name));
        if (foreign is null) return names;
        string path = directory.Length == 0 ? foreign : $"{directory}/{foreign}";
        throw new DiskException(DiskFailure.InUse, path,
            $"{disk.Description} holds '{path}', which is not a store file; nothing was changed. Use an empty "
            + "directory or an existing store's directory, or move that file elsewhere.");
    }

    /// <summary>The names in a directory, except for the operating system's own files.</summary>
    public static async ValueTask<IReadOnlyList<string>> ListAsync(IDisk disk, string directory) =>
        [.. (await disk.ListAsync(directory)).Where(name => !SystemFiles.Contains(name))];

    private static bool IsOurs(string name) =>
        name is LockFile or IdentityFile or IdentityFile + TemporarySuffix or LogDirectory or SnapshotDirectory
            or RowDirectory or RowDirectory + TemporarySuffix or RowDirectory + ".used";
}
