namespace Orleans.Raft.Backups;

/// <summary>What a silo does while no record says whether its store will be restored. Sent as one byte.</summary>
internal enum RestoreStance : byte
{
    /// <summary>The silo runs a version before 0.4.0, which does not say.</summary>
    Older = 0,

    Undecided = 1,

    /// <summary>The silo has <c>RestoreFrom</c> or <c>Follow</c>.</summary>
    HasSource = 2,

    /// <summary>The silo promises not to serve before the store has a record or data.</summary>
    Waits = 3,

    Serves = 4,

    NoAnswer = 5,
}
