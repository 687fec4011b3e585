using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Testing;

/// <summary>The kind of storage that the nodes of a simulated cluster use.</summary>
public enum SimulatedStorage
{
    /// <summary>Each node has a disk, which only one process can open at a time.</summary>
    Disks,

    /// <summary>
    /// Each node stores its data in its own database. Several processes may open that storage (a slot) at once.
    /// </summary>
    Databases,
}

/// <summary>The disk or database under a simulated node's storage. It outlives the processes that use it.</summary>
public interface ISimulatedMedium
{
    /// <summary>How many operations failed by an injected fault.</summary>
    long FailedOperations { get; }

    /// <summary>How many writes found no room.</summary>
    long WritesWithoutRoom { get; }

    /// <summary>How many more bytes there is room for; null for no limit.</summary>
    long? FreeBytes { get; set; }

    /// <summary>Opens the storage of a node.</summary>
    Task<INodeStorage> OpenAsync(StorageContext context);

    /// <summary>Loses data that was not durable, if this medium has any.</summary>
    void Crash(CrashLoss loss);

    /// <summary>Erases everything, so that the medium is like new.</summary>
    void Wipe();

    /// <summary>Sets the range of latencies from now on.</summary>
    void SlowDown(VirtualTime time, TimeSpan least, TimeSpan most);

    /// <summary>Flushes take no effect and do not complete until released.</summary>
    void HangFlushes();

    void ReleaseFlushes();

    /// <summary>Cancels all planned failures.</summary>
    void ForgetFailures();

    /// <summary>
    /// Flips a durable bit that the next opening must notice. Returns null and changes nothing if there is no such bit.
    /// </summary>
    /// <returns>A description of the damaged place.</returns>
    string? RotDurable(Random random);

    /// <summary>
    /// Whether it durably holds a replica's entry, in the log or in a snapshot. Only a database can tell; a disk
    /// returns false.
    /// </summary>
    bool Holds(GroupId group, ReplicaId replica, EntryId entry);
}
