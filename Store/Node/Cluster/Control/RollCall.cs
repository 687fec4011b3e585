namespace Orleans.Raft.Node;

/// <summary>
/// Finds out which nodes still ran after a node said that it is new or stopping. Its platform may have killed another
/// node just before, which nothing suspects yet. The controller announces a new revision of the cluster map, and a node
/// answers by naming it in a report. A dead node's delayed report cannot name it.
/// </summary>
/// <param name="Boot">The start of the node that has sent the notice.</param>
/// <param name="Deadline">Any report after this time is an answer, because its node may be unable to receive.</param>
internal sealed record RollCall(ulong Boot, MapRevision Revision, TimeSpan Deadline)
{
    public bool IsAnsweredBy(NodeEntry node) => node.HeardAt >= Deadline
        || (node.Map.Controller == Revision.Controller && node.Map.Number >= Revision.Number);
}
