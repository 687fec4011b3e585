using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>One open backup file. <see cref="BackupFiles"/> owns the stream.</summary>
internal sealed class BackupFile : IBackup
{
    private readonly FileStream _file;

    /// <exception cref="ShellException">The file does not begin like a backup.</exception>
    public BackupFile(FileStream file, string path)
    {
        _file = file;
        Path = path;
        using var reader = new BackupReader(file, path);
        Head = reader.ReadHead();
    }

    public string Path { get; }

    public BackupHead Head { get; }

    public string Name => $"id={Head.Id:N} taken={Head.Moment.UtcDateTime:s}Z";

    public long HighestVersion => Head.HighestVersion;

    /// <summary>The file that <see cref="BackupHead.Since"/> names, once it is found.</summary>
    public BackupFile? Earlier { get; set; }

    IBackup? IBackup.Earlier => Earlier;

    /// <summary>The rows and deletions of this file alone.</summary>
    public IEnumerable<BackupRow> ReadOwnRows(CancellationToken cancellationToken) =>
        ReadOwnPages(cancellationToken).SelectMany(page => page);

    public IAsyncEnumerable<ArraySegment<BackupRow>> ReadPagesAsync(CancellationToken cancellationToken) =>
        Head.Since is null
            ? ReadOwnPages(cancellationToken).ToAsyncEnumerable()
            : BackupRows.InPages(ReadAsync(cancellationToken));

    public IAsyncEnumerable<BackupRow> ReadAsync(CancellationToken cancellationToken)
    {
        IAsyncEnumerable<BackupRow> own = ReadOwnRows(cancellationToken).ToAsyncEnumerable();
        return Head.Since is null ? own : BackupRows.Apply(Earlier!.ReadAsOfAsync(Head.Moment, cancellationToken), own);
    }

    /// <summary>All rows, with their remaining time to live adjusted to the given later moment.</summary>
    public IAsyncEnumerable<BackupRow> ReadAsOfAsync(DateTimeOffset moment, CancellationToken cancellationToken) =>
        BackupRows.Age(ReadAsync(cancellationToken), moment - Head.Moment);

    private IEnumerable<ArraySegment<BackupRow>> ReadOwnPages(CancellationToken cancellationToken)
    {
        using var reader = new BackupReader(_file, Path);
        if (reader.ReadHead() != Head) throw new IOException($"'{Path}' changed while it was open");
        foreach (ArraySegment<BackupRow> page in reader.ReadPages(Head, cancellationToken)) yield return page;
    }
}
