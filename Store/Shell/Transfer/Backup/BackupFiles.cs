using Orleans.Raft.Backups;

namespace Orleans.Raft.Shell;

/// <summary>Opens the backup files of one command, and finds the earlier ones that they build on.</summary>
/// <param name="takeInput">Returns standard input; null if standard input is a terminal.</param>
/// <param name="keyFile">Null if the backups are not encrypted.</param>
internal sealed class BackupFiles(Func<Stream[]>? takeInput, Word? keyFile, CancellationToken cancellationToken)
    : IDisposable
{
    private readonly List<FileStream> _streams = [];
    private readonly Dictionary<string, Guid?> _ids = [];

    public BackupKey? Key { get; } = keyFile is { } word ? BackupKey.Read(TransferFile.PathOf(word)) : null;

    /// <summary>Opens a file or pipe, or standard input for <c>-</c>.</summary>
    public async Task<BackupFile> OpenAsync(string path)
    {
        if (path == "-" && takeInput is null)
            throw new ShellException("BadArgument", "standard input is the keyboard; name a file");
        _streams.Add(path == "-"
            ? await TransferFile.SpoolAsync(takeInput!(), cancellationToken)
            : await TransferFile.OpenSeekableAsync(path, cancellationToken));
        return await BackupFile.OpenAsync(new OpenFileBytes(_streams[^1], path), Key, cancellationToken);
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
            if (chain.Count == BackupFormat.MaxChainLength)
                throw new ShellException("BadBackup", $"'{chain[0].Path}' does not lead to a full backup");
            last.Earlier = named.Find(file => file.Head.Id == since) ?? await OpenAsync(await FindEarlierAsync(last));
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
    public async Task<Guid?> IdOfAsync(string path)
    {
        if (_ids.TryGetValue(path, out Guid? known)) return known;
        try
        {
            // Opening a pipe would wait for a writer.
            if (!File.Exists(path) || !(UnixFile.Of(path)?.IsOrdinary ?? new FileInfo(path).Length > 0)) return null;
            await using FileStream file = File.OpenRead(path);
            return _ids[path] =
                (await BackupFile.OpenAsync(new OpenFileBytes(file, path), Key, cancellationToken)).Head.Id;
        }
        catch (Exception failure) when (failure is BackupException or IOException or UnauthorizedAccessException)
        {
            return _ids[path] = null;
        }
    }

    public void Dispose() => _streams.ForEach(stream => stream.Dispose());

    private async Task<string> FindEarlierAsync(BackupFile file)
    {
        string folder = Path.GetDirectoryName(Path.GetFullPath(file.Path))!, was = file.Head.SincePath ?? "";
        string[] likely = [Path.Combine(folder, Path.GetFileName(was)), was];
        IEnumerable<string> folders = File.Exists(file.Path)
            && File.ResolveLinkTarget(Path.GetFullPath(file.Path), returnFinalTarget: true) is { Exists: true } target
            ? [folder, Path.GetDirectoryName(target.FullName)!]
            : [folder];
        foreach (string path in likely.Concat(folders.SelectMany(Directory.EnumerateFiles)))
            if (await IdOfAsync(path) == file.Head.Since) return path;
        throw new ShellException("FileNotFound", $"'{file.Path}' holds only the changes since '{was}' "
            + $"(id={file.Head.Since:N}), which is missing or damaged; put that backup into the same folder");
    }
}
