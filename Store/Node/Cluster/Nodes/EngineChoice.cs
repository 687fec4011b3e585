using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>Decides where a starting node keeps its rows, and opens the engine if it needs one.</summary>
internal static partial class EngineChoice
{
    /// <exception cref="IOException">The node needs the disk engine, and cannot have it.</exception>
    public static async Task<IStateStorage> OpenAsync(
        StoreNodeOptions options, INodeStorage storage, IMemoryGuard memory)
    {
        var files = new FileStates(memory, options.Faults);
        // A database has no directory, so a slot always keeps its rows in memory.
        if (storage is not NodeStorage { Disk: var disk }) return files;

        IReadOnlyList<string> names = await disk.ListAsync("");
        bool isMarked = names.Contains(DiskEngine.MarkFile), hasEngine = isMarked || names.Contains(DiskEngine.Folder);
        StoreEngine target = Choose(options, disk, hasEngine, isNew: storage.Formation is null);
        if (!hasEngine && target == StoreEngine.Memory)
        {
            if (names.Contains(DiskEngine.TemporaryFolder) && options.DiskEngine is { } leftOver)
                await leftOver.DeleteAsync(disk);
            return files;
        }
        if (WhyUnusable(options, disk) is { } why)
        {
            throw new IOException($"{options.Name} cannot start: " + (hasEngine ? "its rows are on the disk" :
                "it is set to keep its rows on the disk") + $", but {why} Nothing was changed.");
        }

        int nodes = options.NodesOnDisk is { } count ? Math.Max(1, Math.Max(count(), options.Nodes.Count)) : 1;
        var shares = MemoryShares.OnDisk(options.Replica, options.Memory?.HeapBytes, nodes);
        (long rows, long blocks) = shares.CacheBytes(takenBytes: 0, diskBytes: 0);
        var setup = new EngineSetup(
            options.DiskEngine!, disk, target, shares.WriteBufferBytes, options.RowCacheBytes ?? rows, blocks);
        EngineAccess access = await EngineKeeper.OpenAsync(setup, storage, files.Owners, options.Faults);
        if (!isMarked) await MarkAsync(disk, access);
        if (hasEngine != (target == StoreEngine.Disk) && storage.Formation is not null)
            LogConverting(options.Logger, options.Name, target);
        return new DiskStates(files, new EngineKeeper(access, setup, storage, options.Name, options.Logger), target);
    }

    private static async Task MarkAsync(IDisk disk, EngineAccess access)
    {
        try
        {
            await (await disk.OpenAsync(DiskEngine.MarkFile, create: true)).DisposeAsync();
            await disk.FlushDirectoryAsync("");
        }
        catch
        {
            await access.Engine.DisposeAsync();
            throw;
        }
    }

    private static StoreEngine Choose(StoreNodeOptions options, IDisk disk, bool hasEngine, bool isNew)
    {
        if (hasEngine) return options.Engine ?? StoreEngine.Disk;
        if ((options.Engine ?? (isNew ? options.EngineOfNewStores : StoreEngine.Memory)) == StoreEngine.Memory)
            return StoreEngine.Memory;

        if (options.Engine is not null || WhyUnusable(options, disk) is not { } why) return StoreEngine.Disk;
        LogFallback(options.Logger, options.Name, why);
        return StoreEngine.Memory;
    }

    private static string? WhyUnusable(StoreNodeOptions options, IDisk disk) => options.DiskEngine is { } engine
        ? engine.WhyUnusable(disk)
        : $"its host has set no {nameof(StoreNodeOptions.DiskEngine)}.";

    [LoggerMessage(324, LogLevel.Warning, "{Node}: keeps its rows in memory instead of on the disk, because {Why}")]
    private static partial void LogFallback(ILogger logger, NodeName node, string why);

    [LoggerMessage(325, LogLevel.Information, "{Node}: converts its rows to the engine {Engine} as it opens them")]
    private static partial void LogConverting(ILogger logger, NodeName node, StoreEngine engine);
}
