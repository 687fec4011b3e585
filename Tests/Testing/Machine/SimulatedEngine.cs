using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Testing;

/// <summary>
/// A model of the disk engine. It keeps its batches in one file of a simulated disk, so a crash loses what no durable
/// batch covered, and the disk's faults apply to it. Its work runs on the caller's scheduler.
/// </summary>
internal sealed class SimulatedEngine : DiskEngine
{
    /// <summary>Called before each piece of work, which waits for the result.</summary>
    public Func<Task>? Latency { get; set; }

    /// <summary>Whether most missing keys are known to be missing without a worker.</summary>
    public bool HasFilters { get; set; } = true;

    /// <summary>The engine that was opened last.</summary>
    internal SimulatedRowEngine? Opened { get; private set; }

    /// <summary>How many pieces of work the engine was given.</summary>
    internal long Requests { get; set; }

    /// <summary>How many batches it has written.</summary>
    internal long Batches { get; set; }

    /// <summary>How many files it has ingested.</summary>
    internal long Files { get; set; }

    internal override string? WhyUnusable(IDisk disk) => null;

    internal override async Task<IRowEngine> OpenAsync(IDisk disk, long writeBufferBytes) =>
        Opened = new SimulatedRowEngine(this, await SimulatedEngineFile.OpenAsync(disk));

    internal override async Task DeleteAsync(IDisk disk)
    {
        foreach (string name in (await disk.ListAsync("")).Intersect([Folder, TemporaryFolder]))
            await disk.DeleteAsync(name);
        await disk.FlushDirectoryAsync("");
    }
}
