namespace Orleans.Raft.Shell;

/// <summary>Opens the backup files of one command, and finds the earlier ones that they build on.</summary>
/// <param name="takeInput">Returns standard input; null if standard input is a terminal.</param>
internal sealed class BackupFiles(Func<Stream[]>? takeInput, CancellationToken cancellationToken) : IDisposable
{
    /// <summary>
    /// Chains are limited because each backup in one needs an open file, a block buffer and a few stack frames.
    /// </summary>
    public const int MaxChainLength = 200;

    private readonly List<FileStream> _streams = [];
    private readonly Dictionary<string, Guid?> _ids = [];

    /// <summary>Opens a file or pipe, or standard input for <c>-</c>.</summary>
    public async Task<BackupFile> OpenAsync(string path)
    {
        if (path == "-" && takeInput is null)
            throw new ShellException("BadArgument", "standard input is the keyboard; name a file");
        _streams.Add(path == "-"
            ? await TransferFile.SpoolAsync(takeInput!(), cancellationToken)
            : await TransferFile.OpenSeekableAsync(path, cancellationToken));
        return new BackupFile(_streams[^1], path);
    }

    /// <summary>Opens the named files and all earlier backups that they build on.</summary>
    /// <returns>The chain, from the newest backup to the full one.</returns>
    public async Task<List<BackupFile>> OpenChainAsync(IEnumerable<string> paths)
    {
        List<BackupFile> named = [];
        foreach (string path in paths) named.Add(await OpenAsync(path));
        // The newest backup is the one that no other builds on. Timestamps only break ties, because they may come from
        // different clocks.
        List<BackupFile> chain =
            [named.MaxBy(file => (!named.Exists(other => other.Head.Since == file.Head.Id), file.Head.Moment))!];
        while (chain[^1] is { Head.Since: { } since } last)
        {
            if (chain.Count == MaxChainLength)
                throw new ShellException(BackupReader.ErrorCode, $"'{chain[0].Path}' does not lead to a full backup");
            last.Earlier = named.Find(file => file.Head.Id == since) ?? await OpenAsync(FindEarlier(last));
            if (last.Earlier.Head.Id != since)
                throw new IOException($"'{last.Earlier.Path}' was replaced while it was being opened");
            chain.Add(last.Earlier);
        }
        return named.Find(file => !chain.Exists(link => link.Head.Id == file.Head.Id)) is { } stray
            ? throw new ShellException(
                "BadArgument", $"'{chain[0].Path}' does not build on '{stray.Path}'; name the files of one chain")
            : chain;
    }

    /// <summary>The id of the backup in a file; null if the path names anything else or cannot be read.</summary>
    public Guid? IdOf(string path)
    {
        if (_ids.TryGetValue(path, out Guid? known)) return known;
        try
        {
            // Opening a pipe would wait for a writer.
            if (!File.Exists(path) || !(UnixFile.Of(path)?.IsOrdinary ?? new FileInfo(path).Length > 0)) return null;
            using FileStream file = File.OpenRead(path);
            return _ids[path] = new BackupFile(file, path).Head.Id;
        }
        catch (Exception failure) when (failure is ShellException or IOException or UnauthorizedAccessException)
        {
            return _ids[path] = null;
        }
    }

    public void Dispose() => _streams.ForEach(stream => stream.Dispose());

    private string FindEarlier(BackupFile file)
    {
        string folder = Path.GetDirectoryName(Path.GetFullPath(file.Path))!, was = file.Head.SincePath ?? "";
        string[] likely = [Path.Combine(folder, Path.GetFileName(was)), was];
        return likely.Concat(Directory.EnumerateFiles(folder)).FirstOrDefault(path => IdOf(path) == file.Head.Since)
            ?? throw new ShellException("FileNotFound", $"'{file.Path}' holds only the changes since '{was}' "
                + $"(id={file.Head.Since:N}), which is missing or damaged; put that backup into the same folder");
    }
}
