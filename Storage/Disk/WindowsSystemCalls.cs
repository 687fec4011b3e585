using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Storage;

/// <summary>Flushes a file on Windows and reports every error, which the BCL cannot do.</summary>
internal static partial class WindowsSystemCalls
{
    /// <summary>Makes a file's bytes and metadata durable.</summary>
    public static void Flush(SafeFileHandle file, string path)
    {
        if (!FlushFileBuffers(file))
            throw DiskErrors.FromSystemCall(Marshal.GetLastPInvokeError(), "flush", path);
    }

    [LibraryImport("kernel32", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);
}
