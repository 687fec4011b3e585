using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Bench;

/// <summary>Removes files from Linux's page cache, so that their next read goes to the device.</summary>
internal static partial class PageCache
{
    private const int DontNeed = 4; // POSIX_FADV_DONTNEED

    /// <summary>Evicts the files below a directory. Pages that are not on the disk yet stay.</summary>
    /// <exception cref="BenchException">The kernel refuses.</exception>
    public static void Evict(string directory, string pattern = "*")
    {
        foreach (string path in Directory.EnumerateFiles(directory, pattern, SearchOption.AllDirectories))
        {
            // .NET would lock the file, which could make its silo fail.
            using var file = new SafeFileHandle(Open(path, flags: 0), ownsHandle: true);
            // A silo may have deleted the file since it was listed.
            if (file.IsInvalid) continue;
            if (Advise((int)file.DangerousGetHandle(), 0, 0, DontNeed) is not 0 and var error)
                throw new BenchException($"{path} cannot be evicted: {Marshal.GetPInvokeErrorMessage(error)}.");
        }
    }

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(int file, long offset, long length, int advice);
}
