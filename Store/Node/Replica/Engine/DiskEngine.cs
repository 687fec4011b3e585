using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// An implementation of <see cref="StoreEngine.Disk"/>. The package <c>Orleans.Raft.KeyValue.RocksDb</c> has one.
/// </summary>
internal abstract class DiskEngine
{
    /// <summary>The engine's entry in a data directory. It exists only once it is complete.</summary>
    internal const string Folder = "rows";

    /// <summary>An empty file which says that the rows belong on disk, also while their folder is missing.</summary>
    internal const string MarkFile = "rows.used";

    /// <summary>The name of <see cref="Folder"/> while it is created or deleted.</summary>
    internal const string TemporaryFolder = "rows.tmp";

    internal DiskEngine()
    {
    }

    /// <summary>Why this engine cannot run on a disk in this process; null if it can.</summary>
    internal abstract string? WhyUnusable(IDisk disk);

    /// <summary>Opens the engine's files, or creates them. Everything that it then reads is durable.</summary>
    /// <param name="disk">A data directory that the caller has locked.</param>
    /// <param name="writeBufferBytes">The memory for writes that are not sorted into files yet.</param>
    /// <exception cref="IOException">The files cannot be opened or are damaged.</exception>
    internal abstract Task<IRowEngine> OpenAsync(IDisk disk, long writeBufferBytes);

    /// <summary>Deletes the files of an engine that is closed, including any that a crash left behind.</summary>
    internal abstract Task DeleteAsync(IDisk disk);
}
