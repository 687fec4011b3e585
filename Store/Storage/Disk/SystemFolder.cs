namespace Orleans.Raft.Storage;

/// <summary>A Windows service starts in System32, so a relative path leads there.</summary>
internal static class SystemFolder
{
    /// <summary>Throws if a full path would need a new folder in System32. One that exists stays in use.</summary>
    public static void RefuseNew(string path)
    {
        if (!OperatingSystem.IsWindows()) return;
        for (string at = path; Path.GetDirectoryName(at) is { } parent; at = parent)
        {
            if (parent.Equals(Environment.SystemDirectory, StringComparison.OrdinalIgnoreCase) && !Directory.Exists(at))
                throw new DiskException(DiskFailure.PermissionDenied, at, $"{at} was not created, because it would lie among Windows' own "
                    + @"files. A service starts in that folder. Give the setting a full path, such as C:\ProgramData\my-app.");
        }
    }
}
