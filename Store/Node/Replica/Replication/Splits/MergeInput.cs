using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A request for a merge step. It checks the step, proposes it and answers with the outcome.</summary>
/// <param name="isDone">Whether the group has already taken the step.</param>
/// <param name="whyNot">Why the step must be refused; null if it can be taken.</param>
internal sealed class MergeInput(byte[] operation, Func<GroupState, bool> isDone, Func<GroupState, string?> whyNot)
    : AskedInput<MergeAnswer>
{
    public override void Apply(Replica replica)
    {
        GroupState state = replica.State;
        replica.KeepAwake();
        if (!replica.CanPropose)
        {
            replica.Core.Wake(replica.Now);
            End(new MergeAnswer(MergeStatus.NotLeader, state.Merges));
        }
        else if (isDone(state)) End(new MergeAnswer(MergeStatus.Done, state.Merges));
        // This leader may not have applied its predecessors' entries yet.
        else if (state.LastApplied.Term != replica.Core.Term)
            End(new MergeAnswer(MergeStatus.Busy, state.Merges, $"{replica.Group} has a new leader; try again."));
        else if (whyNot(state) is { } reason) End(new MergeAnswer(MergeStatus.Refused, state.Merges, reason));
        else _ = FollowAsync(replica, replica.ProposeOwn(operation));
    }

    public override void Abandon(Replica replica) => End(new MergeAnswer(MergeStatus.NotLeader, replica.Merges));

    private async Task FollowAsync(Replica replica, Task<GroupReply> proposed)
    {
        GroupReply reply = await proposed;
        AnswerStatus? status = reply.Status == GroupReplyStatus.Answered
            ? OperationAnswer.ReadAll(reply.Answers.Span)[0].Status
            : null;
        MergeStatus outcome = reply.Status switch
        {
            GroupReplyStatus.Answered => status == AnswerStatus.Ok ? MergeStatus.Done : MergeStatus.Refused,
            GroupReplyStatus.NotLeader or GroupReplyStatus.Unavailable => MergeStatus.NotLeader,
            GroupReplyStatus.Busy => MergeStatus.Busy,
            _ => MergeStatus.Unknown,
        };
        // Ask in a new turn, because the published summary may not show the step yet.
        StepEnd? end = await replica.AskAsync<StepEnd>(static asked =>
            new StepEnd(asked.State.Merges, asked.State.MergeRefusal));
        string? reason = outcome == MergeStatus.Refused ? end?.Refusal ?? $"{replica.Group} changed meanwhile." : null;
        End(new MergeAnswer(outcome, end?.State ?? replica.Merges, reason));
    }

    private readonly record struct StepEnd(MergeState State, string? Refusal);
}
