namespace Orleans.Raft.Node;

/// <summary>The outcome of a requested merge step.</summary>
internal enum MergeStatus
{
    /// <summary>
    /// The step is done, by this call or an earlier one. <see cref="MergeAnswer.State"/> has the result.
    /// </summary>
    Done,

    /// <summary>The replica does not lead, or has stopped; nothing happened.</summary>
    NotLeader,

    /// <summary>
    /// The step does not fit the group's state; nothing happened. <see cref="MergeAnswer.Reason"/> says why.
    /// </summary>
    Refused,

    /// <summary>The replica cannot take the step now; nothing happened.</summary>
    Busy,

    /// <summary>The step may have happened, or may still happen. It is safe to ask again.</summary>
    Unknown,
}

/// <summary>A replica's answer to a merge step.</summary>
/// <param name="State">The group's merge state, as far as this replica has applied its log.</param>
internal sealed record MergeAnswer(MergeStatus Status, MergeState State, string? Reason = null);
