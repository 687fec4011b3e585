namespace Orleans.Raft.Backups;

/// <summary>
/// A folder or a part of a bucket. Names are relative to it, with slashes. Every failure of the place is thrown as
/// <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.
/// </summary>
internal interface IBackupPlace : IDisposable
{
    /// <summary>Whether its files can vanish and return together, as those of a volume do. Writes then land in the mount point.</summary>
    bool CanBeUnmounted => false;

    /// <summary>A file's full name, for messages. The empty name stands for the place itself.</summary>
    string Describe(string name);

    /// <summary>Lists the complete files in a folder of the place.</summary>
    /// <param name="folder">Empty, or a name that ends with a slash. Only the place itself must exist.</param>
    /// <param name="isDeep">Whether the files of all folders below it count too.</param>
    Task<IReadOnlyList<PlacedFile>> ListAsync(string folder, bool isDeep, CancellationToken token);

    /// <summary>Lists the files directly in a folder. It may leave out those whose names sort up to a given one.</summary>
    Task<IReadOnlyList<PlacedFile>> ListAfterAsync(string folder, string name, CancellationToken token) =>
        ListAsync(folder, isDeep: false, token);

    /// <summary>Lists the folders directly in a folder, each with its whole name and a slash. Some may be empty.</summary>
    async Task<IReadOnlyList<string>> ListFoldersAsync(string folder, CancellationToken token) =>
        [.. (await ListAsync(folder, isDeep: true, token))
            .Select(file => file.Name[..(file.Name.IndexOf('/', folder.Length) + 1)]).Where(name => name != "").Distinct()];

    /// <summary>Looks for one complete file; null if it is missing. The place itself must exist.</summary>
    Task<PlacedFile?> FindAsync(string name, CancellationToken token);

    /// <inheritdoc cref="IBackupBytes.ReadAsync"/>
    /// <exception cref="BackupException">The file is in an archive class.</exception>
    Task ReadAsync(string name, long position, Memory<byte> target, CancellationToken token);

    /// <summary>Makes a folder ready for writing, and removes what interrupted writes have left in and below it.</summary>
    /// <param name="mayCreate">
    /// Whether the place itself may be missing. Later that is a volume that is not mounted.
    /// </param>
    Task PrepareAsync(string folder, bool mayCreate, CancellationToken token);

    /// <summary>Writes a file, which appears only once it is complete and durable.</summary>
    /// <param name="fillAsync">Passes the file's bytes to the function that it is given.</param>
    Task WriteAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token);

    /// <summary>
    /// Like <see cref="WriteAsync"/>, unless the file exists. Of several callers for one name, at most one succeeds. A missing
    /// folder is created.
    /// </summary>
    /// <returns>False if the file exists. It may be this caller's own, if a request was repeated.</returns>
    Task<bool> TryCreateAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token);

    /// <summary>Like <see cref="TryCreateAsync"/>, with the requests that a large file would take.</summary>
    Task<bool> TryCreateInPartsAsync(string name, ReadOnlyMemory<byte> content, CancellationToken token) =>
        TryCreateAsync(name, write => write(content).AsTask(), token);

    /// <summary>Like <see cref="TryCreateAsync"/>, with the one request that a small file would take.</summary>
    Task<bool> TryCreateAtOnceAsync(string name, ArraySegment<byte> content, CancellationToken token);

    /// <exception cref="UnauthorizedAccessException">The place works, but refuses to remove this file.</exception>
    Task DeleteAsync(string name, CancellationToken token);
}

/// <param name="Written">When the file was last written, by the clock of the place; null if that is unknown.</param>
internal sealed record PlacedFile(string Name, long Length, DateTimeOffset? Written = null)
{
    /// <summary>Whether a listing shows it in a storage class that cannot be read. Not every such class shows there.</summary>
    public bool IsArchived { get; init; }

    /// <summary>Whether an archived file can be read for some days. New backups must not build on it.</summary>
    public bool IsThawed { get; init; }

    public IBackupBytes In(IBackupPlace place) => new Bytes(place, this);

    private sealed class Bytes(IBackupPlace place, PlacedFile file) : IBackupBytes
    {
        public string Name => place.Describe(file.Name);

        public long Length => file.Length;

        public Task ReadAsync(long position, Memory<byte> target, CancellationToken token) =>
            target.IsEmpty ? Task.CompletedTask : place.ReadAsync(file.Name, position, target, token);
    }
}
