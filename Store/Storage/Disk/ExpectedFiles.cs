using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Storage;

/// <summary>
/// The files that a <see cref="LocalDisk"/> has used and not deleted. Unix lets others delete a file that is open.
/// Writes and flushes then still succeed, but the data is gone when the process ends. Not thread-safe.
/// </summary>
internal sealed class ExpectedFiles
{
    private readonly HashSet<string> _paths = [];
    private (string Path, SafeFileHandle Handle, string? Target)? _lock;

    public void Add(string path) => _paths.Add(path);

    public void Remove(string path) => _paths.Remove(path);

    /// <summary>Starts over with the lock file of a storage that is being opened.</summary>
    public void Begin(string path, SafeFileHandle handle)
    {
        _paths.Clear();
        _paths.Add(path);
        _lock = (path, handle, TargetOf(handle));
    }

    /// <summary>A file that is gone or was replaced; null if all are in place.</summary>
    public string? FindMissing()
    {
        // A directory that was replaced by a copy has all the names, but the open files are no longer in it.
        if (_lock is (string path, { IsClosed: false } handle, string target) && TargetOf(handle) is { } now
            && now != target) return path;
        return _paths.FirstOrDefault(IsMissing);
    }

    /// <summary>Unlike <see cref="File.Exists"/>, this does not mistake another error for a missing file.</summary>
    private static bool IsMissing(string path)
    {
        try
        {
            _ = File.GetAttributes(path);
            return false;
        }
        catch (IOException failure) when (failure is FileNotFoundException or DirectoryNotFoundException)
        {
            return true;
        }
    }

    /// <summary>Where Linux says that an open file is. The text changes when the file is moved or deleted.</summary>
    private static string? TargetOf(SafeFileHandle handle) =>
        OperatingSystem.IsLinux() ? new FileInfo($"/proc/self/fd/{handle.DangerousGetHandle()}").LinkTarget : null;
}
