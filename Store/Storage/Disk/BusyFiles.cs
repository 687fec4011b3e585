using System.Text;

namespace Orleans.Raft.Storage;

/// <summary>
/// Repeats a file operation that fails because another program has the file open. On Windows, virus scanners, indexers
/// and backup programs open every new file for a moment.
/// </summary>
/// <param name="isBusy">Whether an error may pass.</param>
/// <param name="pause">Blocks the calling thread.</param>
internal sealed class BusyFiles(Predicate<Exception> isBusy, Action<TimeSpan> pause)
{
    /// <summary>The most that the pauses of one operation add up to.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);

    private const int AccessDenied = unchecked((int)0x80070005);
    private const int SharingViolation = unchecked((int)0x80070020);
    private const int LockViolation = unchecked((int)0x80070021);
    private const int DeletePending = unchecked((int)0x8007012F);
    private const int UserMappedFile = unchecked((int)0x800704C8);

    private static readonly int[] Codes = [AccessDenied, SharingViolation, LockViolation, DeletePending, UserMappedFile];
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(250);

#pragma warning disable RS0030 // These callers block on the file system anyway.
    /// <summary>For the store's own files. Only Windows lets a reader get in their way.</summary>
    public static BusyFiles OfThisSystem { get; } =
        new(failure => OperatingSystem.IsWindows() && IsBusyOnWindows(failure), Thread.Sleep);

    /// <summary>For a file that several processes lock in turn.</summary>
    public static BusyFiles OfSharedFiles { get; } =
        new(failure => DiskErrors.From(failure, "open", "").Failure == DiskFailure.InUse, Thread.Sleep);

    /// <summary>For a store's lock file. Another store lets nobody read it, and is reported at once.</summary>
    public static BusyFiles OfLock(string path) =>
        new(failure => OperatingSystem.IsWindows() && IsBusyOnWindows(failure) && IsReadable(path), Thread.Sleep);
#pragma warning restore RS0030

    public void Run(Action operation) => Run(() =>
    {
        operation();
        return true;
    });

    public T Run<T>(Func<T> operation)
    {
        TimeSpan waited = TimeSpan.Zero;
        for (TimeSpan next = TimeSpan.FromMilliseconds(1); ; next = next * 2 < LongestPause ? next * 2 : LongestPause)
        {
            try
            {
                return operation();
            }
            catch (Exception failure) when (isBusy(failure) && waited + next <= Limit)
            {
                pause(next);
                waited += next;
            }
        }
    }

    public static bool IsBusyOnWindows(Exception failure) =>
        failure is UnauthorizedAccessException || (failure is IOException && Codes.Contains(failure.HResult));

    /// <summary>Whether a native library's message, read as UTF-8, quotes one of these errors.</summary>
    public static bool IsNamedIn(string message) => OperatingSystem.IsWindows() && Codes
        .Select(code => Encoding.UTF8.GetString(WindowsSystemCalls.TextOf(code & 0xFFFF)).TrimEnd())
        .Any(text => text.Length > 0 && message.Contains($": {text}", StringComparison.Ordinal));

    /// <summary>Marks a failure whose code is lost as one that may pass.</summary>
    public static void Mark(IOException failure) => failure.HResult = SharingViolation;

    private static bool IsReadable(string path)
    {
        try
        {
            File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete).Dispose();
            return true;
        }
        // The caller reports its own failure.
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
