using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Storage;

/// <summary>
/// Unix file operations that the BCL lacks: flushing a directory, flushing a file without ignoring any error, locking a
/// file regardless of runtime settings, preallocating space, and dropping cached pages.
/// </summary>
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

    /// <summary>Makes a file's content durable, along with the metadata needed to read it.</summary>
    /// <param name="hasNewLength">
    /// Whether the file's length has changed since the last flush. If not, <c>fdatasync</c> is used on Linux, which
    /// skips nonessential metadata.
    /// </param>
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

    /// <summary>Tries to lock an open file against all other handles, including those of this process.</summary>
    public static bool TryLock(SafeFileHandle file) =>
        Repeat((int)file.DangerousGetHandle(), static descriptor =>
            flock(descriptor, LockExclusive | LockNonBlocking)) == 0;

    /// <inheritdoc cref="IDiskFile.TryAllocateAsync"/>
    public static bool TryAllocate(SafeFileHandle file, long length) =>
        HasLinuxOffsets && fallocate((int)file.DangerousGetHandle(), mode: 0, offset: 0, length) == 0;

    /// <summary>
    /// Advises Linux to drop a flushed range from the page cache. It is harmless if the advice is ignored.
    /// </summary>
    public static void DropCache(SafeFileHandle file, long offset, long length)
    {
        if (HasLinuxOffsets) _ = posix_fadvise((int)file.DangerousGetHandle(), offset, length, DoNotNeed);
    }

    /// <summary>Lets Linux begin to write a range to the disk. This is only a hint, and makes nothing durable.</summary>
    public static void StartWriting(SafeFileHandle file, long offset, long length)
    {
        const int WithoutWaiting = 2; // SYNC_FILE_RANGE_WRITE
        if (HasLinuxOffsets) _ = sync_file_range((int)file.DangerousGetHandle(), offset, length, WithoutWaiting);
    }

    /// <summary>
    /// Retries a system call while it returns EINTR. A call that a signal interrupted had no effect, so it does not
    /// count as a failure.
    /// </summary>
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
            // On macOS, fsync leaves the data in the drive's cache, so try F_FULLFSYNC first. Network file systems do
            // not support it; for them, fall back to fsync.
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

    [LibraryImport("libc")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int sync_file_range(int descriptor, long offset, long length, int flags);
}
