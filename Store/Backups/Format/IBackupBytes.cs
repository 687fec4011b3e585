namespace Orleans.Raft.Backups;

/// <summary>The bytes of a stored file, which can be read from any position.</summary>
internal interface IBackupBytes
{
    /// <summary>The file's name in messages.</summary>
    string Name { get; }

    long Length { get; }

    /// <summary>Fills the target, which ends within the file.</summary>
    Task ReadAsync(long position, Memory<byte> target, CancellationToken token);
}

/// <summary>A file that is open. The caller owns the stream.</summary>
internal sealed class OpenFileBytes(FileStream file, string name) : IBackupBytes
{
    public string Name => name;

    public long Length { get; } = file.Length;

    public Task ReadAsync(long position, Memory<byte> target, CancellationToken token)
    {
        file.Position = position;
        file.ReadExactly(target.Span);
        return Task.CompletedTask;
    }
}
