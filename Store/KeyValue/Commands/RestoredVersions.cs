namespace Orleans.Raft.KeyValue;

/// <summary>The versions that the rows of a restored store have.</summary>
internal static class RestoredVersions
{
    /// <summary>
    /// Before a group gets a backup's first row, its version is raised to the Unix time in microseconds, which exceeds
    /// this.
    /// </summary>
    public const long Lowest = 1L << 40;

    /// <summary>The version to which a restore raises all groups after its last row; 0 without a restore.</summary>
    public static long EndVersionOf(long baseVersion) => baseVersion == 0 ? 0 : baseVersion + Operation.RestoreVersions;

    public static long BaseVersionOf(long endVersion) => endVersion == 0 ? 0 : endVersion - Operation.RestoreVersions;
}
