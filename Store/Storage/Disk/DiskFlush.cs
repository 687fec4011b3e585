using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Storage;

/// <summary>
/// The product's only way to make data durable. On Unix, .NET's own flushes return normally after a failed fsync, so
/// <c>Architecture.Tests</c> bans them. Both calls block, and throw every failure as a <see cref="DiskException"/>.
/// </summary>
internal static class DiskFlush
{
    /// <summary>Call it before closing the file: NFS reports a failed write only once, and .NET's close ignores it.</summary>
    /// <param name="hasNewLength">Whether the length may have changed since the last flush.</param>
    public static void FlushFile(SafeFileHandle file, string path, bool hasNewLength = true)
    {
        if (OperatingSystem.IsWindows()) WindowsSystemCalls.Flush(file, path);
        else UnixSystemCalls.Flush(file, path, hasNewLength);
    }

    /// <summary>Makes the creations, renames and deletions in a directory durable.</summary>
    public static void FlushDirectory(string fullPath)
    {
        if (OperatingSystem.IsWindows()) WindowsSystemCalls.FlushDirectory(fullPath);
        else UnixSystemCalls.FlushDirectory(fullPath);
    }
}
