using Orleans.Raft.Backups;

namespace Orleans.Raft.Shell;

/// <summary>Opens files. Its error messages name the file.</summary>
internal static class TransferFile
{
    /// <summary>A path as it was typed.</summary>
    public static string PathOf(Word word)
    {
        string path = word.ToText("the file name");
        if (BackupPlace.IsMeantForCloud(path) && !Path.Exists(path))
            throw new ShellException("BadArgument", BackupPlace.NearMissAdvice);
        if (path.Length > 0 && !path.Contains('\0')) return path;
        throw new ShellException("BadArgument", $"{word.Quoted} is not a file name; give the path of a file");
    }

    /// <summary>Opens a file to read it. If the path names a pipe, it waits for a writer.</summary>
    public static Task<FileStream> OpenReadAsync(string path, CancellationToken cancellationToken) =>
        OpenAsync(path, () => new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.Open,
            Access = FileAccess.Read,
            Options = FileOptions.Asynchronous | FileOptions.SequentialScan,
            BufferSize = 0,
        }), cancellationToken);

    /// <summary>Opens a file or pipe so that it can be read more than once.</summary>
    public static async Task<FileStream> OpenSeekableAsync(string path, CancellationToken cancellationToken)
    {
        FileStream file = await OpenReadAsync(path, cancellationToken);
        if (file.CanSeek) return file;
        await using (file) return await SpoolAsync([file], cancellationToken);
    }

    /// <summary>Copies the content of pipes into a file, which is deleted when it is closed.</summary>
    public static async Task<FileStream> SpoolAsync(Stream[] pipes, CancellationToken cancellationToken)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Options = FileOptions.Asynchronous | FileOptions.DeleteOnClose,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        var spool = new FileStream(Path.Combine(Path.GetTempPath(), Path.GetRandomFileName()), options);
        try
        {
            foreach (Stream pipe in pipes)
                await pipe.CopyToAsync(spool, cancellationToken).WaitAsync(cancellationToken);
            return spool;
        }
        catch
        {
            await spool.DisposeAsync();
            throw;
        }
    }

    /// <summary>Opens a path. Opening a pipe can block indefinitely, so the wait is cancellable.</summary>
    /// <exception cref="ShellException">The path cannot be opened.</exception>
    public static Task<T> OpenAsync<T>(string path, Func<T> open, CancellationToken cancellationToken) =>
        Task.Run(() => Open(path, open), cancellationToken).WaitAsync(cancellationToken);

    private static T Open<T>(string path, Func<T> open)
    {
        if (Directory.Exists(path)) throw new ShellException("FileFailed", $"'{path}' is a directory; name a file");
        try
        {
            return open();
        }
        catch (FileNotFoundException)
        {
            throw new ShellException("FileNotFound",
                $"there is no file '{path}' (in {Environment.CurrentDirectory}); check the path");
        }
        catch (DirectoryNotFoundException)
        {
            throw new ShellException("FileNotFound",
                $"the directory of '{path}' does not exist; create it or check the path");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new ShellException("FileFailed", $"'{path}' cannot be opened: {exception.Message}");
        }
    }
}
