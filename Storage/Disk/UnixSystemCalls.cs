using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Storage;

/// <summary>What the BCL cannot do on Unix: flush a directory, flush a file and report every error, lock a file in any
/// case, and manage an open file's space and cache.</summary>
internal static partial class UnixSystemCalls
{
    private const int LockExclusive = 2;
    private const int LockNonBlocking = 4;
    private const int FullFlush = 51; // F_FULLFSYNC of macOS.
    private const int DoNotNeed = 4; // POSIX_FADV_DONTNEED of Linux.
    private const int Interrupted = 4;
    private const int InvalidArgument = 22;
    private const int NoSuchControl = 25;
    private static readonly int NotSupported = OperatingSystem.IsMacOS() ? 45 : 95;
    private static readonly int CloseOnExec = OperatingSystem.IsMacOS() ? 0x1000000 : 0x80000;

    /// <summary>Whether this is Linux with an off_t of 64 bits.</summary>
    private static bool HasLinuxOffsets => OperatingSystem.IsLinux() && Environment.Is64BitProcess;

    /// <summary>Makes a file's bytes durable, and as much metadata as reading them needs.</summary>
    /// <param name="hasNewLength">False if the file has the length that it had when it was last flushed: Linux then
    /// leaves out the rest of the metadata.</param>
    public static void Flush(SafeFileHandle file, string path, bool hasNewLength)
    {
        int descriptor = (int)file.DangerousGetHandle();
        int result = OperatingSystem.IsLinux() && !hasNewLength
            ? Repeat(descriptor, static descriptor => fdatasync(descriptor))
            : FlushAll(descriptor);
        if (result != 0) throw FlushFailure(Marshal.GetLastPInvokeError(), "flush", path);
    }

    /// <summary>Makes creations, renames and deletions in a directory durable.</summary>
    public static void FlushDirectory(string path)
    {
        int descriptor = open(path, CloseOnExec);
        if (descriptor < 0)
            throw DiskErrors.FromSystemCall(Marshal.GetLastPInvokeError(), "open the directory", path);
        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        if (FlushAll(descriptor) != 0)
            throw FlushFailure(Marshal.GetLastPInvokeError(), "flush the directory", path);
    }

    /// <summary>Whether the open file is now locked against every other handle, of this process too.</summary>
    public static bool TryLock(SafeFileHandle file) =>
        Repeat((int)file.DangerousGetHandle(), static descriptor =>
            flock(descriptor, LockExclusive | LockNonBlocking)) == 0;

    /// <inheritdoc cref="IDiskFile.TryAllocateAsync"/>
    public static bool TryAllocate(SafeFileHandle file, long length) =>
        HasLinuxOffsets && fallocate((int)file.DangerousGetHandle(), mode: 0, offset: 0, length) == 0;

    /// <summary>Advises Linux to free the cache of flushed bytes. Nothing depends on whether it does.</summary>
    public static void DropCache(SafeFileHandle file, long offset, long length)
    {
        if (HasLinuxOffsets) _ = posix_fadvise((int)file.DangerousGetHandle(), offset, length, DoNotNeed);
    }

    /// <summary>Makes a system call again as long as a signal interrupts it: until then it has done nothing, and that
    /// is no failure.</summary>
    internal static int Repeat(int descriptor, Func<int, int> call)
    {
        int result;
        do result = call(descriptor);
        while (result < 0 && Marshal.GetLastPInvokeError() == Interrupted);
        return result;
    }

    private static int FlushAll(int descriptor)
    {
        if (OperatingSystem.IsMacOS())
        {
            // On macOS, fsync leaves the bytes in the drive's own cache. Network file systems have nothing better.
            int result = Repeat(descriptor, static descriptor => fcntl(descriptor, FullFlush));
            if (result >= 0) return 0;
            int error = Marshal.GetLastPInvokeError();
            if (error != NotSupported && error != InvalidArgument && error != NoSuchControl) return result;
        }
        return Repeat(descriptor, static descriptor => fsync(descriptor));
    }

    private static DiskException FlushFailure(int error, string operation, string path) =>
        error == NotSupported || error == InvalidArgument
            ? DiskErrors.CannotFlush(operation, path)
            : DiskErrors.FromSystemCall(error, operation, path);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int open(string path, int flags);

    [LibraryImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int fsync(int descriptor);

    [LibraryImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int fdatasync(int descriptor);

    [LibraryImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int fcntl(int descriptor, int command);

    [LibraryImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int flock(int descriptor, int operation);

    [LibraryImport("libc")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int fallocate(int descriptor, int mode, long offset, long length);

    [LibraryImport("libc")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int posix_fadvise(int descriptor, long offset, long length, int advice);
}
