using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>Keeps a node's rows in one RocksDB database, in a folder of its data directory.</summary>
internal sealed class RocksDbEngine : DiskEngine
{
    private RocksDbEngine()
    {
    }

    public static RocksDbEngine Instance { get; } = new();

    internal override string? WhyUnusable(IDisk disk) =>
        disk is LocalDisk ? Native.WhyNotLoaded : $"{disk.Description} is not a directory of this machine.";

    internal override async Task<IRowEngine> OpenAsync(IDisk disk, long writeBufferBytes)
    {
        if (WhyUnusable(disk) is { } why) throw new IOException($"The rows cannot be opened, because {why}");
        var local = (LocalDisk)disk;
        (string folder, string temporary) = PathsIn(local);
        await RunAsync(folder, () => DeleteIfPresent(temporary));
        if (!Directory.Exists(folder))
        {
            // RocksDB may create a database only here. In a damaged folder it would start afresh and delete the rest.
            await disk.CreateDirectoryAsync(TemporaryFolder);
            await Task.Run(() => Database.Open(temporary, writeBufferBytes, creates: true).Dispose());
            await RunAsync(folder, () => Directory.Move(temporary, folder));
            await disk.FlushDirectoryAsync("");
        }
        await RunAsync(folder, () => RocksFile.DeleteAllIn(folder));
        try
        {
            Database database = await Task.Run(() => Database.Open(folder, writeBufferBytes, creates: false));
            return new RocksRowEngine(database, local.FlushesToDisk);
        }
        catch (CorruptionException damage)
        {
            throw new CorruptionException(folder, 0, $"{folder} cannot be opened. {damage.Message} For that, move the "
                + "folder away and start this node again. If the node holds the only replicas, restore a backup.");
        }
    }

    internal override async Task DeleteAsync(IDisk disk)
    {
        if (disk is not LocalDisk local) return;
        (string folder, string temporary) = PathsIn(local);
        await RunAsync(folder, () =>
        {
            DeleteIfPresent(temporary);
            if (Directory.Exists(folder)) Directory.Move(folder, temporary);
        });
        // A crash must not bring the folder back with only some of its files.
        await disk.FlushDirectoryAsync("");
        await RunAsync(folder, () => DeleteIfPresent(temporary));
    }

    private static (string Folder, string Temporary) PathsIn(LocalDisk disk) =>
        (Path.Combine(disk.FullPath, Folder), Path.Combine(disk.FullPath, TemporaryFolder));

    private static void DeleteIfPresent(string folder)
    {
        if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
    }

    private static async Task RunAsync(string folder, Action work)
    {
        try
        {
            await Task.Run(() => BusyFiles.OfThisSystem.Run(work));
        }
        catch (UnauthorizedAccessException denied)
        {
            throw new DiskException(DiskFailure.PermissionDenied, folder, denied.Message, denied);
        }
    }
}
