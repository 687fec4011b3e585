namespace Orleans.Raft.KeyValue;

/// <summary>
/// Finds out which nodes still ran after a node said that it is new or stopping. Its platform may have killed another
/// node just before, which nothing suspects yet. The controller announces a new revision of the cluster map, and a node
/// answers by naming it in a report. A delayed frame of a dead node cannot do that, and all releases do it.
/// </summary>
/// <param name="Boot">The start of the node that has sent the notice.</param>
/// <param name="Deadline">Any report after this time is an answer, because its node may be unable to receive.</param>
internal sealed record RollCall(ulong Boot, NodeNotice Notice, MapRevision Revision, TimeSpan Deadline)
{
    public bool IsAnsweredBy(NodeEntry node) => node.HeardAt >= Deadline
        || (node.Map.Controller == Revision.Controller && node.Map.Number >= Revision.Number);
}
