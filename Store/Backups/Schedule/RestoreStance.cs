namespace Orleans.Raft.Backups;

/// <summary>What a silo does while no record says whether its store will be restored. Sent as one byte.</summary>
internal enum RestoreStance : byte
{
    /// <summary>The silo has no services for backups.</summary>
    NotSaid = 0,

    /// <summary>The silo holds requests back, unless it has found that the store is not new.</summary>
    Undecided = 1,

    /// <summary>The silo has <c>RestoreFrom</c> or <c>Follow</c>.</summary>
    HasSource = 2,

    /// <summary>The silo promises not to serve before the store has a record or data.</summary>
    Waits = 3,

    /// <summary>The silo may have passed requests on.</summary>
    Serves = 4,

    /// <summary>The question has failed. No silo sends this.</summary>
    NoAnswer = 5,

    /// <summary>The silo is certain that no restore is unfinished. Sent as <see cref="Serves"/> and a flag.</summary>
    Vouches = 6,
}

/// <summary>Another silo's answer.</summary>
/// <param name="EndVersion">Its <see cref="RestoreAgreement.EndVersion"/>, if it vouches.</param>
internal sealed record SiloStance(string Silo, RestoreStance Stance, long EndVersion = 0);
