namespace Orleans.Raft.Testing;

/// <summary>The kinds of disk operations. Only those that change something or make it durable are counted.</summary>
public enum DiskOperationKind
{
    CreateDirectory,
    Create,
    Open,
    Read,
    Write,
    Flush,
    Delete,
    Rename,
    FlushDirectory,
}

/// <summary>One operation under way.</summary>
public readonly record struct DiskOperation(DiskOperationKind Kind, string Path, int LengthBytes);

/// <summary>How much unflushed data a crash loses.</summary>
public enum CrashLoss
{
    /// <summary>The machine dies, and all unflushed data is lost.</summary>
    Everything,

    /// <summary>
    /// The machine dies. The disk's seed decides which unflushed sectors and names are lost, so writes can be torn.
    /// </summary>
    Random,

    /// <summary>Only the process dies. Unflushed data stays readable, and stays unflushed.</summary>
    Nothing,
}
