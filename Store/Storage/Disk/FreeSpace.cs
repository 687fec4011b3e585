namespace Orleans.Raft.Storage;

/// <summary>Measures the file system that holds a directory.</summary>
internal static class FreeSpace
{
    /// <returns>Null if the file system reports a size of 0, as some virtual ones do.</returns>
    public static DiskSpace? Of(string directory)
    {
        (long free, long total) = OperatingSystem.IsWindows() ? WindowsSystemCalls.MeasureSpace(directory) : Measure(new(directory));
        return total > 0 ? new DiskSpace(free, total) : null;

        static (long, long) Measure(DriveInfo drive) => (drive.AvailableFreeSpace, drive.TotalSize);
    }
}
