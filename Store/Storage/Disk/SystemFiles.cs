namespace Orleans.Raft.Storage;

/// <summary>
/// The names of files that operating systems, file servers and file managers create automatically in any directory.
/// These files do not indicate which program owns the directory. A store never reads, changes or removes them.
/// </summary>
internal static class SystemFiles
{
    private static readonly HashSet<string> s_names = new(StringComparer.OrdinalIgnoreCase)
    {
        // Linux: created with a new file system, for disk quotas, or by desktop environments.
        "lost+found", "aquota.user", "aquota.group", ".directory", ".Trash",
        // macOS.
        ".DS_Store", ".Spotlight-V100", ".Trashes", ".TemporaryItems", ".fseventsd", ".DocumentRevisions-V100",
        ".apdisk", ".VolumeIcon.icns", ".com.apple.timemachine.donotpresent",
        // Windows.
        "Thumbs.db", "ehthumbs.db", "desktop.ini", "$RECYCLE.BIN", "RECYCLER", "System Volume Information",
        "WPSettings.dat",
        // File servers: snapshots of the directory, thumbnails, recycle bins.
        ".snapshot", ".snapshots", ".zfs", "@eaDir", "#recycle", "#snapshot",
    };

    // ".nfs" and ".fuse_hidden" mark files that were deleted while still open. "._" files hold attributes that the file
    // system cannot store itself. ".Trash-" followed by a user id is that user's recycle bin.
    private static readonly string[] s_beginnings = [".nfs", ".fuse_hidden", "._", ".Trash-"];

    public static bool Contains(string name) => s_names.Contains(name)
        || s_beginnings.Any(beginning => name.StartsWith(beginning, StringComparison.Ordinal));
}
