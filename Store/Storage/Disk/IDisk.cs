namespace Orleans.Raft.Storage;

/// <summary>
/// One data directory, as the store sees it. Real files, threads and system calls are hidden behind it, and tests put a
/// simulated disk in its place. Paths are relative, with <c>/</c> between parts. Failures are
/// <see cref="DiskException"/>.
/// </summary>
/// <remarks>
/// Nothing is durable until it is flushed. <see cref="IDiskFile.FlushAsync"/> makes a file's content durable. Calling
/// <see cref="FlushDirectoryAsync"/> on the parent directory makes the file's existence and name durable.
/// </remarks>
public interface IDisk : IAsyncDisposable
{
    /// <summary>Names this directory in messages.</summary>
    string Description { get; }

    /// <summary>
    /// Takes an exclusive lock on the directory until the result is disposed. Throws if it is already locked.
    /// </summary>
    ValueTask<IAsyncDisposable> LockAsync(string path);

    ValueTask CreateDirectoryAsync(string path);

    /// <summary>The names (not paths) of files and directories in a directory, sorted; empty if it does not
    /// exist.</summary>
    ValueTask<IReadOnlyList<string>> ListAsync(string directory);

    /// <summary>Opens a file for reading and writing.</summary>
    /// <param name="create">
    /// True to create an empty file, replacing any existing one. False to open a file that must already exist.
    /// </param>
    ValueTask<IDiskFile> OpenAsync(string path, bool create);

    ValueTask DeleteAsync(string path);

    /// <summary>Renames a file, overwriting the destination if it exists.</summary>
    ValueTask RenameAsync(string from, string to);

    ValueTask FlushDirectoryAsync(string path);

    /// <summary>Measures the directory's file system; null if its size cannot be found out.</summary>
    ValueTask<DiskSpace?> MeasureSpaceAsync() => default;
}

/// <summary>The size of a file system, and how much of it this process may still use.</summary>
public readonly record struct DiskSpace(long FreeBytes, long TotalBytes);

/// <summary>An open file. Operations of one file run in the order they were asked for.</summary>
public interface IDiskFile : IAsyncDisposable
{
    string Path { get; }

    ValueTask<long> GetLengthAsync();

    /// <summary>Reads until the buffer is full or the file ends. Returns the number of bytes read.</summary>
    ValueTask<int> ReadAsync(long offset, Memory<byte> buffer);

    /// <summary>Writes all bytes. The buffer must not change until this completes.</summary>
    ValueTask WriteAsync(long offset, ReadOnlyMemory<byte> bytes);

    /// <summary>Makes all completed writes of this file durable.</summary>
    ValueTask FlushAsync();

    /// <summary>Writes, then flushes, as one request.</summary>
    ValueTask WriteAndFlushAsync(long offset, ReadOnlyMemory<byte> bytes);

    /// <summary>
    /// Preallocates space for an empty file and sets its length, without writing data. The file then reads as zeros.
    /// Returns false if the file system cannot preallocate; the caller must then write the zeros itself.
    /// </summary>
    ValueTask<bool> TryAllocateAsync(long length) => new(false);
}

/// <summary>What kind of failure a disk reported.</summary>
public enum DiskFailure
{
    Full,
    PermissionDenied,
    NotFound,
    InUse,
    Io,
}

/// <summary>A disk operation failed. The message names path, operation and what to do.</summary>
public sealed class DiskException(DiskFailure failure, string path, string message, Exception? inner = null)
    : IOException(message, inner)
{
    public DiskFailure Failure { get; } = failure;

    public string Path { get; } = path;
}
