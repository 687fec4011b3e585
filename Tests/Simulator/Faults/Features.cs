namespace Orleans.Raft.Simulator;

/// <summary>What a run may have beside the store's plain clients. The seed draws each feature by itself.</summary>
[Flags]
public enum Features
{
    None = 0,

    /// <summary>The cluster repairs itself, and a platform stops and replaces its nodes. Needs disks.</summary>
    Platform = 1 << 0,

    /// <summary>An application has grain states, with indexes, expiry, a history and a feed.</summary>
    States = 1 << 1,

    /// <summary>An application has producers, staged events, queues' readers and subscribers.</summary>
    Streams = 1 << 2,

    /// <summary>The store has a continuous backup, and a standby that is promoted in the end.</summary>
    Shipping = 1 << 3,

    /// <summary>A client takes backups and compares replicas.</summary>
    Backups = 1 << 4,

    /// <summary>Clients delete and count ranges.</summary>
    RangeDeletes = 1 << 5,

    /// <summary>A client restores small backups.</summary>
    Fills = 1 << 6,

    /// <summary>Leaders offer silence as on a node with thousands of groups.</summary>
    ManyGroups = 1 << 7,

    /// <summary>Clients keep live views of keys that others write.</summary>
    Views = 1 << 8,

    /// <summary>The nodes keep the formats of the previous release for a part of the run, and then switch.</summary>
    Upgrade = 1 << 9,
}

/// <summary>Where the nodes with disks keep their rows.</summary>
public enum EngineLayout
{
    Memory,
    Disk,

    /// <summary>Each start of a node draws its engine, so that groups mix them and nodes convert.</summary>
    Mixed,
}
