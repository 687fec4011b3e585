namespace Orleans.Raft.Node;

/// <summary>The outcome of a request to split a group; see <see cref="Replica.SplitAsync"/>.</summary>
internal enum SplitStatus
{
    /// <summary>The group is split.</summary>
    Split,

    /// <summary>The replica does not lead, or has stopped; nothing happened.</summary>
    NotLeader,

    /// <summary>
    /// The split is impossible, at least for now; nothing happened. <see cref="SplitAnswer.Reason"/> says why.
    /// </summary>
    Refused,

    /// <summary>
    /// The split may have happened, or may still happen. <see cref="Replica.Descriptor"/> will show it.
    /// </summary>
    Unknown,
}

/// <summary>A replica's answer to a request to split.</summary>
/// <param name="Key">The first key of the new group, if a split key was found.</param>
internal sealed record SplitAnswer(SplitStatus Status, ReadOnlyMemory<byte> Key = default, string? Reason = null);
