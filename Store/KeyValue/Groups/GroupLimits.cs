namespace Orleans.Raft.KeyValue;

/// <summary>The sizes of groups that both the controller and the tools must know.</summary>
internal static class GroupLimits
{
    /// <summary>The maximum number of groups in a cluster.</summary>
    public const int MaxGroups = 16_384;

    /// <summary>
    /// The default size at which a group in memory splits. It is small, because a node in memory rewrites a whole group
    /// for each snapshot, and holds it twice to catch up.
    /// </summary>
    public const long SplitBytesInMemory = 64 << 20;
}
