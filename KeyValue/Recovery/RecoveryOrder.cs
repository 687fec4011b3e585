using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>A node's instructions for one step of a recovery. The next survey shows whether it was done.</summary>
/// <param name="Round">The round of the survey that this order is based on. The node ignores the order in any other
/// round, so a late or repeated one does nothing.</param>
/// <param name="Counter">Above every term, epoch, replica id and descriptor version of the lost history.</param>
/// <param name="LastVersion">Above every row version of the lost history.</param>
internal sealed record RecoveryOrder(NodeName Node, ulong Round, ulong Counter, long LastVersion)
{
    public IReadOnlyList<FormationNode> Expel { get; init; } = [];

    public IReadOnlyList<Revival> Revivals { get; init; } = [];

    /// <summary>The groups that have gone on without their failed replica on this node.</summary>
    public IReadOnlyList<GroupId> Delete { get; init; } = [];

    /// <summary>
    /// Changes to the meta group's rows. They are applied during its revival if there is one, and otherwise by the
    /// controller.
    /// </summary>
    public IReadOnlyList<MetaRow> Rows { get; init; } = [];
}

/// <summary>Starts a group again with one replica.</summary>
/// <param name="Group">The copy's group, or a new one.</param>
/// <param name="Copy">Where the data comes from; null if none is left.</param>
internal sealed record Revival(GroupId Group, byte[] Start, byte[] End, NodeName Node, GroupCopy? Copy)
{
    /// <summary>Whether its data lies in another group's replica, which a later step may overwrite or delete.</summary>
    public bool BorrowsData => Copy is not null && (Copy.Group != Group || Copy.NeedsParent);

    /// <summary>Names what may be lost, in a way that stays the same while a recovery goes on.</summary>
    public string Loss => Copy is null && Group != GroupId.Meta
        ? $"keys {Convert.ToHexString(Start)}-{Convert.ToHexString(End)}"
        : $"{Copy?.Group ?? Group}";
}
