using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Tells one node what to do in one step of a recovery. The node's next survey (its report of what it holds) shows
/// whether it carried out the order.
/// </summary>
/// <param name="Round">
/// The round number from the survey that this order is based on. The node ignores the order if its round number has
/// changed since, so a late or duplicate order has no effect.
/// </param>
/// <param name="Counter">
/// A number higher than every term, abort counter, replica id and descriptor version that the lost replicas may have
/// used. Recovered groups continue from this number.
/// </param>
/// <param name="LastVersion">A number higher than every row version that the lost replicas may have assigned.</param>
internal sealed record RecoveryOrder(NodeName Node, ulong Round, ulong Counter, long LastVersion)
{
    public IReadOnlyList<FormationNode> Expel { get; init; } = [];

    public IReadOnlyList<Revival> Revivals { get; init; } = [];

    /// <summary>
    /// The groups whose failed replica on this node must be deleted, because the cluster now continues without it.
    /// </summary>
    public IReadOnlyList<GroupId> Delete { get; init; } = [];

    /// <summary>
    /// Changes to the meta group's rows. If this order restarts the meta group, they become part of its initial state.
    /// Otherwise the running controller applies them.
    /// </summary>
    public IReadOnlyList<MetaRow> Rows { get; init; } = [];

    /// <summary>If set, a lost record of the restore is written again, with this <see cref="RestoreKnowledge.EndVersion"/>.</summary>
    public long? EndVersion { get; init; }
}

/// <summary>An instruction to restart a group with a single replica.</summary>
/// <param name="Group">The id of the restarted group: either the id that the copy already has, or a new id.</param>
/// <param name="Copy">The surviving copy that supplies the data; null if no copy survived.</param>
internal sealed record Revival(GroupId Group, byte[] Start, byte[] End, NodeName Node, GroupCopy? Copy)
{
    /// <summary>
    /// Whether the data comes from another group's replica, which a later recovery step may overwrite or delete.
    /// </summary>
    public bool BorrowsData => Copy is not null && (Copy.Group != Group || Copy.NeedsParent);

    /// <summary>The copy's damaged row, if it lies in this range. The group begins without it.</summary>
    public byte[]? DamagedKey => Copy?.DamagedKey is { } key && (Copy.Descriptor with { Start = Start, End = End }).Contains(key) ? key : null;

    /// <summary>
    /// Identifies the group or key range that may lose writes. The administrator's consent is matched against this
    /// text, so it stays the same throughout a recovery.
    /// </summary>
    public string Loss => Copy is null && Group != GroupId.Meta
        ? $"keys {Convert.ToHexString(Start)}-{Convert.ToHexString(End)}"
        : $"{Copy?.Group ?? Group}";
}
