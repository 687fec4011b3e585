namespace Orleans.Raft.Node;

/// <summary>
/// The outcome of a request to hand over leadership; see <see cref="Replica.TransferLeadershipAsync"/>.
/// </summary>
internal enum TransferStatus
{
    /// <summary>The transfer has started. It is not known yet whether the target will win the election.</summary>
    Started,

    /// <summary>The target leads already.</summary>
    LeadsAlready,

    /// <summary>The replica does not lead; nothing happened.</summary>
    NotLeader,

    /// <summary>The group has no replica on the target; nothing happened.</summary>
    UnknownTarget,

    /// <summary>The replica has stopped; nothing happened.</summary>
    Unavailable,
}
