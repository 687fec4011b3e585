using Microsoft.Win32.SafeHandles;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Backups;

/// <summary>A folder of this machine, or one that is mounted here. On Unix, only its owner can read the files.</summary>
/// <param name="createsRoot">Whether a store's first backup may create the folder itself.</param>
internal sealed class FolderPlace(string path, bool createsRoot = true) : IBackupPlace
{
    private const string Unfinished = ".partial";

    /// <summary>A folder on the store's own disk must never take the room that the store needs.</summary>
    private const long MostSparedBytes = 2L << 30;

    /// <summary>A file is flushed in steps, because one large flush would delay a log on the same disk.</summary>
    private const int StepBytes = 4 << 20;

    /// <summary>A call to a network's file system can hang for ever.</summary>
    private static readonly TimeSpan CallLimit = TimeSpan.FromMinutes(2);

    private readonly string _root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private static BusyFiles Busy => BusyFiles.OfThisSystem;

    public bool CanBeUnmounted => true;

    public string Describe(string name) => Path.Combine(_root, name.Replace('/', Path.DirectorySeparatorChar));

    public Task<IReadOnlyList<PlacedFile>> ListAsync(string folder, bool isDeep, CancellationToken token) =>
        CallAsync<IReadOnlyList<PlacedFile>>(() =>
        {
            if (!TryRefresh(Describe(folder))) return [];
            return [.. from file in FilesIn(new DirectoryInfo(Describe(folder)), isDeep)
                       where file.Extension != Unfinished
                       let name = Path.GetRelativePath(_root, file.FullName).Replace(Path.DirectorySeparatorChar, '/')
                       select Measure(name, file)];
        }, token);

    public Task<IReadOnlyList<string>> ListFoldersAsync(string folder, CancellationToken token) => CallAsync<IReadOnlyList<string>>(() =>
        TryRefresh(Describe(folder)) ? FoldersIn(new DirectoryInfo(Describe(folder))).Select(inner => $"{folder}{inner.Name}/").ToArray() : [], token);

    public Task<PlacedFile?> FindAsync(string name, CancellationToken token) => CallAsync(() =>
        TryRefresh(Path.GetDirectoryName(Describe(name))!) && new FileInfo(Describe(name)) is { Exists: true } file ? Measure(name, file) : null, token);

    public Task ReadAsync(string name, long position, Memory<byte> target, CancellationToken token) => CallAsync(() =>
    {
        using FileStream file = Busy.Run(() =>
            new FileStream(Describe(name), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0));
        file.Position = position;
        file.ReadExactly(target.Span);
    }, token);

    public async Task PrepareAsync(string folder, bool mayCreate, CancellationToken token)
    {
        SystemFolder.RefuseNew(_root);
        await CallAsync(() =>
        {
            if (!mayCreate || !createsRoot) RequireRoot();
            foreach (FileInfo file in FilesIn(Directory.CreateDirectory(Describe(folder)), isDeep: true))
                if (file.Extension == Unfinished) Busy.Run(file.Delete);
        }, token);
        await FlushFolderAsync(_root, token);
    }

    public async Task WriteAsync(
        string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token)
    {
        await TryWriteAsync(Describe(name), fillAsync, Rename, token);

        // The name is unique, so this needs nothing special of the file system.
        static bool Rename(string unfinished, string complete)
        {
            File.Move(unfinished, complete);
            return true;
        }
    }

    public async Task<bool> TryCreateAsync(
        string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token)
    {
        await CreateFolderAsync(Path.GetDirectoryName(Describe(name))!, token);
        return await TryWriteAsync(Describe(name), fillAsync, NewName.TryGive, token);
    }

    public Task<bool> TryCreateAtOnceAsync(string name, ArraySegment<byte> content, CancellationToken token) =>
        TryCreateAsync(name, write => write(content).AsTask(), token);

    public Task DeleteAsync(string name, CancellationToken token) => CallAsync(() =>
    {
        try
        {
            Busy.Run(() => File.Delete(Describe(name)));
            // A log of segments has a folder for each hour.
            string folder = Path.GetDirectoryName(Describe(name))!;
            if (name.Count(letter => letter == '/') > 1 && !Directory.EnumerateFileSystemEntries(folder).Any())
                Busy.Run(() => Directory.Delete(folder));
        }
        catch (DirectoryNotFoundException)
        {
            // Another silo has removed the file and its folder, unless the volume is gone.
            RequireRoot();
        }
    }, token);

    public void Dispose()
    {
    }

    private async Task CreateFolderAsync(string folder, CancellationToken token)
    {
        if (await CallAsync(() => Directory.Exists(folder), token)) return;
        await CallAsync(RequireRoot, token);
        await CreateFolderAsync(Path.GetDirectoryName(folder)!, token);
        await CallAsync(() => Directory.CreateDirectory(folder), token);
        await FlushFolderAsync(Path.GetDirectoryName(folder)!, token);
    }

    private async Task<bool> TryWriteAsync(
        string complete, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, Func<string, string, bool> tryName,
        CancellationToken token)
    {
        string unfinished = $"{complete}.{Guid.NewGuid():N}{Unfinished}";
        FileStream file = await CallAsync(() => Create(unfinished), token);
        try
        {
            long stepEnd = 0, length = 0;
            await fillAsync(async bytes =>
            {
                bool endsStep = (length += bytes.Length) > stepEnd;
                if (endsStep) stepEnd = length + StepBytes;
                await CallAsync(() => Append(file, bytes.Span, endsStep), token);
            });
            bool isNew = await CallAsync(() =>
            {
                DiskFlush.FlushFile(file.SafeFileHandle, unfinished);
                file.Dispose();
                return Busy.Run(() => tryName(unfinished, complete));
            }, token);
            await FlushFolderAsync(Path.GetDirectoryName(complete)!, token);
            return isNew;
        }
        finally
        {
            // If this fails too, the first failure says more, and the next attempt removes the file.
            await CallAsync(() =>
            {
                file.Dispose();
                Busy.Run(() => File.Delete(unfinished));
            }, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static IEnumerable<FileInfo> FilesIn(DirectoryInfo folder, bool isDeep) => folder.EnumerateFiles().Where(file => !SystemFiles.Contains(file.Name))
        .Concat((isDeep ? FoldersIn(folder) : []).SelectMany(inner => FilesIn(inner, isDeep: inner.LinkTarget is null)));

    private static IEnumerable<DirectoryInfo> FoldersIn(DirectoryInfo folder) =>
        folder.EnumerateDirectories().Where(inner => inner.Name[0] != '.' && !SystemFiles.Contains(inner.Name));

    /// <summary>
    /// NFS remembers a missing name until it sees that the folder has changed, which can take a minute. Opening the folder makes it
    /// ask the server. That also tells a missing folder from one that must not be read.
    /// </summary>
    /// <returns>False if the folder is missing.</returns>
    private bool TryRefresh(string folder)
    {
        folder = Path.TrimEndingDirectorySeparator(folder);
        if (folder.Length <= _root.Length) RequireRoot();
        else if (!Directory.Exists(folder) && !(TryRefresh(Path.GetDirectoryName(folder)!) && Directory.Exists(folder))) return false;
        Directory.EnumerateFileSystemEntries(folder).GetEnumerator().Dispose();
        return true;
    }

    /// <summary>A symbolic link has a length and a time of its own, so its target is opened to get those.</summary>
    private static PlacedFile Measure(string name, FileInfo file)
    {
        if (file.LinkTarget is null) return new PlacedFile(name, file.Length, file.LastWriteTimeUtc);
        try
        {
            using SafeFileHandle target = File.OpenHandle(file.FullName, share: FileShare.ReadWrite | FileShare.Delete);
            return new PlacedFile(name, RandomAccess.GetLength(target), File.GetLastWriteTimeUtc(target));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            // It stays in the list, or a restore would silently take an older backup. Reading it reports the failure.
            return new PlacedFile(name, Math.Max(1, file.Length));
        }
    }

    private void RequireRoot()
    {
        if (!Directory.Exists(_root)) throw new DirectoryNotFoundException($"There is no folder '{_root}'.");
    }

    private static FileStream Create(string file)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, BufferSize = 0 };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return new FileStream(file, options);
    }

    private void Append(FileStream file, ReadOnlySpan<byte> bytes, bool endsStep)
    {
        file.Write(bytes);
        if (!endsStep) return;
        DiskFlush.FlushFile(file.SafeFileHandle, file.Name);
        if (FreeSpace.Of(_root) is not { } space) return;
        long spared = Math.Min(MostSparedBytes, space.TotalBytes / 3);
        if (space.FreeBytes < spared)
            throw new IOException($"The disk of '{_root}' is full; backups leave {spared >> 20} MiB of it free.");
    }

    private Task FlushFolderAsync(string folder, CancellationToken token) =>
        CallAsync(() => DiskFlush.FlushDirectory(folder), token);

    private async Task CallAsync(Action call, CancellationToken token) => await CallAsync(() =>
    {
        call();
        return true;
    }, token);

    private async Task<T> CallAsync<T>(Func<T> call, CancellationToken token)
    {
        try
        {
            return await Task.Run(call, token).WaitAsync(CallLimit, token);
        }
        catch (TimeoutException late)
        {
            throw new IOException($"'{_root}' has not answered for {CallLimit.TotalMinutes} minutes.", late);
        }
    }
}
