using System.Text.Json;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Silo;

/// <summary>
/// Orleans' membership table in a file that all silos of one machine share. Any silo may die, even the first one. Each
/// update reads, modifies and replaces the file while holding an exclusive lock on a second file. The lock is released
/// automatically if the process that holds it exits.
/// </summary>
internal sealed class FileMembershipTable(string path) : IMembershipTable
{
    private static readonly TimeSpan LockRetry = TimeSpan.FromMilliseconds(5);

    private readonly string _path = Path.GetFullPath(path);

    public TimeSpan LockTimeout { get; init; } = TimeSpan.FromSeconds(10);

    public async Task InitializeMembershipTable(bool tryInitTableVersion)
    {
        await using (var disk = new LocalDisk(Path.GetDirectoryName(_path)!)) await disk.CreateDirectoryAsync("");
        await UnderLockAsync(file => (true, file.Changes == 0));
    }

    public Task DeleteMembershipTableEntries(string clusterId) => UnderLockAsync(file =>
    {
        file.Rows.Clear();
        return (true, true);
    });

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        ChangeAsync(file => file.RemoveDefunct(beforeDate));

    public Task<MembershipTableData> ReadRow(SiloAddress key) => UnderLockAsync(file => (file.ReadRow(key), false));

    public Task<MembershipTableData> ReadAll() => UnderLockAsync(file => (file.ReadAll(), false));

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        ChangeAsync(file => file.Insert(entry, tableVersion));

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        ChangeAsync(file => file.Update(entry, etag, tableVersion));

    public Task UpdateIAmAlive(MembershipEntry entry) => ChangeAsync(file => file.UpdateIAmAlive(entry));

    /// <param name="change">Returns whether it changed anything.</param>
    private Task<bool> ChangeAsync(Func<MembershipFile, bool> change) => UnderLockAsync(file =>
    {
        bool changed = change(file);
        return (changed, changed);
    });

    private async Task<T> UnderLockAsync<T>(Func<MembershipFile, (T Result, bool Changed)> work)
    {
        await using FileStream held = await LockAsync();
        MembershipFile file = await ReadAsync();
        (T result, bool changed) = work(file);
        if (changed)
        {
            string next = _path + ".next";
            await using (FileStream written = Open(next, FileMode.Create, FileShare.Read))
            {
                await written.WriteAsync(file.ToJson());
                // Otherwise a power failure could leave an empty file, which would keep all silos from starting.
                await written.FlushAsync();
                DiskFlush.FlushFile(written.SafeFileHandle, next);
            }
            BusyFiles.OfThisSystem.Run(() => File.Move(next, _path, overwrite: true));
            DiskFlush.FlushDirectory(Path.GetDirectoryName(_path)!);
        }
        return result;
    }

    private async Task<MembershipFile> ReadAsync()
    {
        if (!File.Exists(_path)) return new MembershipFile();
        try
        {
            return MembershipFile.Parse(await File.ReadAllBytesAsync(_path));
        }
        catch (Exception failure) when (failure is JsonException or InvalidDataException)
        {
            throw new InvalidDataException($"{_path} is not a membership file ({failure.Message}). Stop all silos of "
                + "the cluster and delete it: the next silo that starts makes a new one.", failure);
        }
    }

    private static FileStream Open(string name, FileMode mode, FileShare share) =>
        OwnerOnly.Open(name, new() { Mode = mode, Access = FileAccess.ReadWrite, Share = share });

    /// <summary>Waits for the lock that every reader and writer holds. Disposing the result releases it.</summary>
    internal async Task<FileStream> LockAsync()
    {
        string name = _path + ".lock";
        long start = TimeProvider.System.GetTimestamp();
        while (true)
        {
            try
            {
                return Open(name, FileMode.OpenOrCreate, FileShare.None);
            }
            catch (IOException failure) when (failure is not (DirectoryNotFoundException or FileNotFoundException))
            {
                // Another silo holds the lock for as long as it writes the small file.
                if (TimeProvider.System.GetElapsedTime(start) > LockTimeout)
                    throw new IOException($"{name} was held by another process for more than "
                        + $"{LockTimeout.TotalSeconds} s: {failure.Message}", failure);
            }
            await Task.Delay(LockRetry);
        }
    }
}
