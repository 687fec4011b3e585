using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Carrying out merges on this node's replicas.</content>
internal sealed partial class NodeControl
{
    int IMergeNode.MostChunkBytes =>
        Math.Min(_host.ReplicaOptions.SnapshotChunkBytes, MergeContent.MaxChunkBytes);

    async Task<MergeCut> IMergeNode.CutAsync(FreezeDecision order)
    {
        if (_host.Find(order.Group) is not { StopReason: null } leader) return default;
        MergeAnswer frozen = await leader.FreezeAsync(order.Merge, order.Target, order.RangeVersion);
        return frozen.Status switch
        {
            MergeStatus.Done => new MergeCut(await leader.CutForMergeAsync(order.Merge), null)
            {
                Changes = await leader.CutChangesAsync(order.Merge),
            },
            MergeStatus.Refused => new MergeCut(null, frozen.Reason ?? $"{order.Group} cannot be frozen"),
            _ => default,
        };
    }

    /// <summary>
    /// Passes a chunk of the source group's content to the target group's leader on this node. After the last chunk,
    /// the target takes over the source's keys.
    /// </summary>
    private async Task AbsorbAsync(NodeName from, MergePart part) => Send(from, await AbsorbAsync(part));

    private async Task<MergeReply> AbsorbAsync(MergePart part)
    {
        MergeId merge = part.Chunk.Merge;
        if (_host.Find(part.Target) is not { StopReason: null } leader)
            return new MergeReply(merge, MergeReplyStatus.Elsewhere, 0, $"{part.Target} is not led here");
        MergeAnswer answer = await leader.AbsorbAsync(part.Chunk);
        bool isComplete = answer.Status == MergeStatus.Done && answer.State.Incoming is { IsComplete: true } complete
            && complete.Merge == merge;
        if (isComplete) answer = await leader.TakeOverAsync(merge);
        // Report at once, so that the source's replicas are deleted sooner.
        if (HasEnded(answer, merge)) Agent.NoteChange();
        long next = answer.State.Incoming is { } incoming && incoming.Merge == merge ? incoming.NextOffsetBytes : 0;
        MergeReplyStatus status = answer.Status switch
        {
            _ when HasEnded(answer, merge) => MergeReplyStatus.Over,
            MergeStatus.Done when !isComplete => MergeReplyStatus.Wanted,
            // An earlier chunk is missing.
            MergeStatus.Refused when part.Chunk.OffsetBytes > next => MergeReplyStatus.Wanted,
            MergeStatus.Refused => MergeReplyStatus.Refused,
            _ => MergeReplyStatus.Elsewhere,
        };
        return new MergeReply(merge, status, next, answer.Reason ?? $"{part.Target}: {answer.Status}");
    }

    private static bool HasEnded(MergeAnswer answer, MergeId merge) => answer.State.Last >= merge;

    private static string Describe(MergeAnswer answer) =>
        answer.Reason is { } reason ? $"{answer.Status}: {reason}" : $"{answer.Status}: {answer.State.Outcome}";
}
