namespace Orleans.Raft.Node;

/// <summary>What a node's silo knows of the restore or the standby with which its store may have begun.</summary>
/// <param name="HasSource">Whether the silo has <c>RestoreFrom</c> or <c>Follow</c>.</param>
/// <param name="EndVersion">
/// The version that every group had reached when the store began to serve; 0 if it was not restored. Null until the silo is certain
/// that no restore is unfinished.
/// </param>
internal readonly record struct RestoreKnowledge(bool HasSource, long? EndVersion)
{
    /// <summary>Whether a replica at this version may lack rows of the backup.</summary>
    public bool MayBeIncomplete(long lastVersion) => EndVersion is null || lastVersion < EndVersion;
}
