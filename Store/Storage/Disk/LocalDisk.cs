using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Storage;

/// <summary>A directory of the machine's file system. Dispose it after the storage that uses it.</summary>
/// <remarks>
/// Three threads make the system calls: one for files opened as <c>*.log</c>, one for snapshot files, and one for
/// everything else. As a result, preparing segments and flushing directories do not delay log writes, and a large
/// snapshot does not delay the preparation of the next segment. New files and directories are readable only by
/// their owner.
/// </remarks>
public sealed class LocalDisk : IDisk
{
    private readonly string _root;
    private readonly bool _flushToDisk;
    private readonly DiskThread _logThread;
    private readonly DiskThread _snapshotThread;
    private readonly DiskThread _otherThread;

    // Used only on the thread for everything else.
    private readonly ExpectedFiles _expected = new();

    /// <param name="directory">Need not exist; it is made when the storage is opened.</param>
    /// <param name="options">Null for the defaults.</param>
    public LocalDisk(string directory, LocalDiskOptions? options = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        _root = Path.GetFullPath(directory);
        _flushToDisk = (options ?? new LocalDiskOptions()).FlushToDisk;
        _logThread = new DiskThread("raft-log");
        _snapshotThread = new DiskThread("raft-snapshots");
        _otherThread = new DiskThread("raft-files");
    }

    public string Description => _root;

    /// <summary>The full path of the directory.</summary>
    public string FullPath => _root;

    /// <inheritdoc cref="LocalDiskOptions.FlushToDisk"/>
    public bool FlushesToDisk => _flushToDisk;

    public ValueTask<IAsyncDisposable> LockAsync(string path) => Other("lock", path, IAsyncDisposable () =>
    {
        OwnerOnly.EnsureFile(Full(path));
        SafeFileHandle handle = BusyFiles.OfLock(Full(path)).Run(() =>
            File.OpenHandle(Full(path), FileMode.Open, FileAccess.ReadWrite, FileShare.None));
        // On Unix, FileShare.None takes no lock if the runtime's file locking is disabled, so lock explicitly too.
        if (!OperatingSystem.IsWindows() && !UnixSystemCalls.TryLock(handle))
        {
            handle.Dispose();
            throw DiskErrors.Describe(DiskFailure.InUse, "lock", Full(path), "it is locked", null);
        }
        _expected.Begin(Full(path), handle);
        return new HeldLock(handle);
    });

    public ValueTask CreateDirectoryAsync(string path) =>
        new(_otherThread.RunAsync("create the directory", Full(path), () =>
    {
        SystemFolder.RefuseNew(Full(path));
        var missing = new Stack<string>();
        for (string? at = Full(path); at is not null && !Directory.Exists(at); at = Path.GetDirectoryName(at))
            missing.Push(at);
        foreach (string made in missing)
        {
            OwnerOnly.CreateDirectory(made);
            // The caller flushes the directories inside the root. The root and its ancestors are made durable here.
            if (_root.StartsWith(made, StringComparison.Ordinal) && Path.GetDirectoryName(made) is { } parent)
                FileShortage.Run(() => FlushDirectory(parent));
        }
        return true;
    }));

    public ValueTask<IReadOnlyList<string>> ListAsync(string directory) =>
        Other("list", directory, IReadOnlyList<string> () =>
    {
        if (!Directory.Exists(Full(directory))) return [];
        string[] names =
            [.. Directory.EnumerateFileSystemEntries(Full(directory)).Select(entry => Path.GetFileName(entry))];
        Array.Sort(names, StringComparer.Ordinal);
        return names;
    });

    public ValueTask<IDiskFile> OpenAsync(string path, bool create)
    {
        DiskThread thread = path.EndsWith(".log", StringComparison.Ordinal) ? _logThread
            : path.StartsWith($"{DataDirectory.SnapshotDirectory}/", StringComparison.Ordinal) ? _snapshotThread
            : _otherThread;
        return Other(create ? "create" : "open", path, IDiskFile () =>
        {
            if (create) BusyFiles.OfThisSystem.Run(() => OwnerOnly.CreateFile(Full(path)));
            // This call may be repeated.
            create = false;
            SafeFileHandle handle = BusyFiles.OfThisSystem.Run(() =>
                File.OpenHandle(Full(path), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete));
            _expected.Add(Full(path));
            return new LocalDiskFile(Full(path), handle, thread, _flushToDisk,
                isSegment: path.StartsWith($"{DataDirectory.LogDirectory}/", StringComparison.Ordinal));
        });
    }

    public ValueTask DeleteAsync(string path) => new(_otherThread.RunAsync("delete", Full(path), () =>
    {
        _expected.Remove(Full(path));
        BusyFiles.OfThisSystem.Run(() => File.Delete(Full(path)));
        return true;
    }));

    public ValueTask RenameAsync(string from, string to) =>
        new(_otherThread.RunAsync($"rename to {Full(to)} the file", Full(from), () =>
        {
            BusyFiles.OfThisSystem.Run(() => File.Move(Full(from), Full(to), overwrite: true));
            _expected.Remove(Full(from));
            _expected.Add(Full(to));
            return true;
        }));

    public ValueTask FlushDirectoryAsync(string path) =>
        new(_otherThread.RunAsync("flush the directory", Full(path), () => FlushDirectory(Full(path))));

    public ValueTask<DiskSpace?> MeasureSpaceAsync() => Other("measure the free space of", "", () => FreeSpace.Of(_root));

    public async ValueTask DisposeAsync()
    {
        await _logThread.StopAsync();
        await _snapshotThread.StopAsync();
        await _otherThread.StopAsync();
    }

    /// <summary>A file that this disk has used, and that something else has deleted or replaced since.</summary>
    internal ValueTask<string?> FindMissingAsync() => Other("check the files in", "", _expected.FindMissing);

    /// <summary>Adds up the lengths of the files of rows and snapshots, of the log's, and of all others.</summary>
    public ValueTask<(long Rows, long Log, long Other)> MeasureFilesAsync() => Other("measure the files in", "", () =>
    {
        var everywhere = new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = 0 };
        (long Rows, long Log, long Other) sum = default;
        foreach (string path in Directory.EnumerateFiles(_root, "*", everywhere))
        {
            // A compaction may have deleted the file meanwhile.
            long length = new FileInfo(path) is { Exists: true } file ? file.Length : 0;
            switch (Path.GetRelativePath(_root, path).Split(Path.DirectorySeparatorChar)[0])
            {
                case DataDirectory.RowDirectory or DataDirectory.SnapshotDirectory: sum.Rows += length; break;
                case DataDirectory.LogDirectory: sum.Log += length; break;
                default: sum.Other += length; break;
            }
        }
        return sum;
    });

    private ValueTask<T> Other<T>(string operation, string path, Func<T> call) =>
        new(_otherThread.RunAsync(operation, Full(path), call));

    private bool FlushDirectory(string fullPath)
    {
        if (_flushToDisk) DiskFlush.FlushDirectory(fullPath);
        return true;
    }

    private string Full(string path) => path.Length == 0 ? _root : Path.Combine(_root, path);

    private sealed class HeldLock(SafeFileHandle handle) : IAsyncDisposable
    {
        public ValueTask DisposeAsync()
        {
            handle.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
