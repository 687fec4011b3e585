namespace Orleans.Raft.Storage;

/// <summary>
/// Creates files and directories that only their owner can access on Unix. Existing files and directories keep their
/// permissions.
/// </summary>
internal static class OwnerOnly
{
    private const UnixFileMode ReadAndWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode ReadWriteAndEnter = ReadAndWrite | UnixFileMode.UserExecute;

    /// <summary>Creates an empty file, or truncates an existing one.</summary>
    public static void CreateFile(string path) => Create(path, FileMode.Create);

    /// <summary>Creates an empty file if the file does not exist.</summary>
    public static void EnsureFile(string path)
    {
        if (!File.Exists(path)) Create(path, FileMode.OpenOrCreate);
    }

    /// <summary>Makes a directory whose parent exists.</summary>
    public static void CreateDirectory(string path)
    {
        if (OperatingSystem.IsWindows()) Directory.CreateDirectory(path);
        else Directory.CreateDirectory(path, ReadWriteAndEnter);
    }

    // Set the mode when creating the file. Otherwise other users could open the file until the mode is set.
    private static void Create(string path, FileMode mode)
    {
        var options = new FileStreamOptions
        {
            Mode = mode,
            Access = FileAccess.ReadWrite,
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = ReadAndWrite;
        new FileStream(path, options).Dispose();
    }
}
