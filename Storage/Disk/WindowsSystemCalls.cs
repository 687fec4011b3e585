using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Storage;

/// <summary>The file calls of Windows that the BCL lacks.</summary>
internal static partial class WindowsSystemCalls
{
    /// <summary>Makes a file's bytes and metadata durable, and reports every error.</summary>
    public static void Flush(SafeFileHandle file, string path)
    {
        if (!FlushFileBuffers(file))
            throw DiskErrors.FromSystemCall(Marshal.GetLastPInvokeError(), "flush", path);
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
