using Orleans.Raft.Backups;

namespace Orleans.Raft.Shell;

/// <summary>The backup that a command names by files or by a place, with <c>--at</c> and <c>--key-file</c>.</summary>
internal sealed class NamedBackup : IDisposable
{
    private readonly string[] _paths;
    private readonly BackupFiles _files;
    private readonly BackupSource? _source;
    private readonly DateTimeOffset? _latest;
    private readonly TimeProvider _time;
    private readonly TextWriter _log;
    private readonly CancellationToken _token;

    public NamedBackup(ShellContext context, CommandArguments arguments, string[] paths, CancellationToken token)
    {
        (_paths, _time, _log, _token) = (paths, context.Options.TimeProvider, context.Options.Log, token);
        bool isPlace = paths is [var place] && (BackupPlace.IsUrl(place) || Directory.Exists(place));
        _latest = ReadTime(arguments, isPlace);
        _files = new BackupFiles(context.TakeInput, arguments.Option("key-file"), token);
        // A file of a continuous backup finds its chain as a place does.
        _source = isPlace || (paths is [var file] && file.EndsWith(LogFile.Extension, StringComparison.Ordinal)) ? new BackupSource(paths[0], _files.Key) : null;
    }

    /// <summary>Runs a step that only reads the backup.</summary>
    public static async Task<T> ReadAsync<T>(Func<Task<T>> read)
    {
        try
        {
            return await read();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new ShellException(
                "FileFailed", $"the backup cannot be read: {failure.Message}; nothing was written");
        }
    }

    /// <summary>Opens the backup, and says which moment it holds.</summary>
    public async Task<BackupFile> OpenAsync()
    {
        DateTimeOffset now = _time.GetUtcNow();
        BackupFile backup = _source is null
            ? (await _files.OpenChainAsync(_paths))[0]
            : await _source.OpenLatestAsync(_latest, now, _token)
                ?? throw new ShellException("FileNotFound", $"'{_paths[0]}' holds no backup");
        await _log.WriteLineAsync($"Note: this uses the backup of {backup.Head.Moment.UtcDateTime:o}"
            + (_latest is { } latest ? $", the last one up to {latest.UtcDateTime:s}Z" : "") + $". It is {now.UtcDateTime:s}Z now.");
        return backup;
    }

    public void Dispose()
    {
        _source?.Dispose();
        _files.Dispose();
    }

    private DateTimeOffset? ReadTime(CommandArguments arguments, bool isPlace) => isPlace || !arguments.Has("at")
        ? arguments.At(_time)
        : throw new ShellException("BadOption", "--at chooses among the backups of a folder or bucket");
}
