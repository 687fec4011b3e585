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

    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(250);

#pragma warning disable RS0030 // These callers block on the file system anyway.
    /// <summary>For the store's own files. Only Windows lets a reader get in their way.</summary>
    public static BusyFiles OfThisSystem { get; } =
        new(failure => OperatingSystem.IsWindows() && IsBusyOnWindows(failure), Thread.Sleep);

    /// <summary>For a file that several processes lock in turn.</summary>
    public static BusyFiles OfSharedFiles { get; } =
        new(failure => DiskErrors.From(failure, "open", "").Failure == DiskFailure.InUse, Thread.Sleep);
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

    public static bool IsBusyOnWindows(Exception failure) => failure is UnauthorizedAccessException
        or IOException { HResult: AccessDenied or SharingViolation or LockViolation or DeletePending or UserMappedFile };
}
