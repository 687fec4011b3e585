using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Storage;

/// <summary>The file calls of Windows that the BCL lacks.</summary>
internal static partial class WindowsSystemCalls
{
    private const int AddFile = 2, AddSubdirectory = 4, ShareAll = 7, OpenExisting = 3, BackupSemantics = 0x02000000;
    private const int InvalidFunction = 1, AccessDenied = 5, NotSupported = 50, InvalidParameter = 87;

    /// <summary>Makes a file's bytes and metadata durable, and reports every error.</summary>
    public static void Flush(SafeFileHandle file, string path)
    {
        if (!FlushFileBuffers(file))
            throw DiskErrors.FromSystemCall(Marshal.GetLastPInvokeError(), "flush", path);
    }

    /// <summary>Makes creations, renames and deletions in a directory durable.</summary>
    public static void FlushDirectory(string fullPath)
    {
        using SafeFileHandle directory = BusyFiles.OfThisSystem.Run(() => OpenDirectory(fullPath));
        if (FlushFileBuffers(directory)) return;
        int error = Marshal.GetLastPInvokeError();
        // A network share has no such call. Its server carries out each change of a name before it answers.
        if (error is not (InvalidFunction or NotSupported or InvalidParameter))
            throw DiskErrors.FromSystemCall(error, "flush the directory", fullPath);
    }

    /// <summary><see cref="DriveInfo"/> refuses a network path, and overlooks a volume that is mounted in a folder.</summary>
    public static (long FreeBytes, long TotalBytes) MeasureSpace(string directory)
    {
        // A share's name must end with a backslash.
        string path = Path.EndsInDirectorySeparator(directory) ? directory : $@"{directory}\";
        return GetDiskFreeSpaceExW(path, out long free, out long total, out _)
            ? (free, total)
            : throw DiskErrors.FromSystemCall(Marshal.GetLastPInvokeError(), "measure the free space of", directory);
    }

    /// <summary>An error's text in the system's language and code page, as native libraries report it.</summary>
    public static byte[] TextOf(int error)
    {
        const int FromSystemWithoutInserts = 0x1200;
        byte[] text = new byte[1024];
        return text[..FormatMessageA(FromSystemWithoutInserts, 0, error, 0, text, text.Length, 0)];
    }

    /// <summary>A flush needs one of two rights. In the root of a drive, users have only the second.</summary>
    private static SafeFileHandle OpenDirectory(string fullPath)
    {
        // The prefix lifts the limit of 260 characters.
        string path = Path.GetFullPath(fullPath) switch
        {
            ['\\', '\\', '?' or '.', '\\', ..] device => device,
            ['\\', '\\', .. var share] => $@"\\?\UNC\{share}",
            var local => $@"\\?\{local}",
        };
        for (int right = AddFile; ; right = AddSubdirectory)
        {
            SafeFileHandle directory = CreateFileW(path, right, ShareAll, 0, OpenExisting, BackupSemantics, 0);
            if (!directory.IsInvalid) return directory;
            int error = Marshal.GetLastPInvokeError();
            directory.Dispose();
            if (error != AccessDenied || right == AddSubdirectory)
                throw DiskErrors.FromSystemCall(error, "open the directory", fullPath);
        }
    }

    [LibraryImport("kernel32", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial SafeFileHandle CreateFileW(
        string path, int rights, int share, nint security, int disposition, int flags, nint template);

    [LibraryImport("kernel32")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial int FormatMessageA(int flags, nint source, int error, int language, Span<byte> text, int length, nint arguments);

    [LibraryImport("kernel32", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpaceExW(string directory, out long freeForCaller, out long total, out long free);

    [LibraryImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);
}
